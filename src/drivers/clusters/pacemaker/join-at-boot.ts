import { markLine } from '../../../formats/seal.ts';
import { firstGuest, type Lab } from '../../../lab/lab.ts';
import { joinScript } from '../../../lab/paths.ts';
import type { GuestFile } from '../../../steps/guest-files.ts';
import type { FenceAgent } from '../../fencing/fencing-driver.ts';
import { cibFile, withPropertiesOf } from './cib.ts';
import { deadtime, isLarge } from './large-cluster.ts';
import { wantedFencing } from './wanted-resources.ts';

/**
 * The script with which a container joins its cluster (`joinScript` in lab/paths.ts). It enables pacemaker below /run, so only for one boot.
 *
 * In its first boot, a node gets the cluster properties for fencing. The fencing resources then start a second earlier, because Pacemaker's
 * controller sleeps for a second after a change of these properties.
 *
 * In a large cluster only corosync starts, because lab starts pacemaker in an order (large-cluster.ts). The first node is an exception in its
 * first boot. This is safe, because a new cluster has no resources, and so fences no late node. The other nodes get the longer dc-deadtime
 * here, which saves a login to each of them.
 */
export function joinAtBoot(lab: Lab, agents: readonly FenceAgent[]): GuestFile {
  const inLarge = `[ "$1 $(hostname)" = "first ${firstGuest(lab).name}" ] || unit=corosync deadtime=${deadtime.large(lab)}\n`;
  const text = `${markLine(lab.name)}
unit=pacemaker deadtime=${deadtime.small}
${isLarge(lab) ? inLarge : ''}[ "$1" != first ] || sed "/dc-deadtime/s/${deadtime.small}/$deadtime/" > ${cibFile.path} << 'END'
${withPropertiesOf('fencing', wantedFencing(lab, agents))}
END
mkdir -p /run/systemd/system/multi-user.target.wants
ln -s /lib/systemd/system/$unit.service /run/systemd/system/multi-user.target.wants
`;
  return { path: joinScript, mode: 0o644, text, live: () => true };
}
