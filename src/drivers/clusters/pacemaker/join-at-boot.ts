import { markedScript, markLine } from '../../../formats/seal.ts';
import { shellVariables } from '../../../hosts/quote.ts';
import { firstGuest, type Lab } from '../../../lab/lab.ts';
import { joinScript } from '../../../lab/paths.ts';
import type { GuestFile } from '../../../steps/guest-files.ts';
import type { FenceAgent } from '../../fencing/fencing-driver.ts';
import { cibFile, withPropertiesOf } from './cib.ts';
import { deadtime, isLarge } from './large-cluster.ts';
import { wantedFencing } from './wanted-resources.ts';
import script from './join-at-boot.sh';

/** The files with which a container joins its cluster: join-at-boot.sh, and its values. */
export function joinAtBoot(lab: Lab, agents: readonly FenceAgent[]): readonly GuestFile[] {
  const values = shellVariables({
    FIRST_NODE: firstGuest(lab).name,
    SMALL_DEADTIME: deadtime.small,
    LARGE_DEADTIME: isLarge(lab) ? deadtime.large(lab) : '',
    CIB_PATH: cibFile.path,
    CIB: withPropertiesOf('fencing', wantedFencing(lab, agents)),
  });
  return [
    { path: joinScript, mode: 0o644, text: markedScript(lab.name, script), live: () => true },
    { path: `${joinScript}.conf`, mode: 0o644, text: `${markLine(lab.name)}\n${values}`, live: () => true },
  ];
}
