import { renderMarkerLine } from '../../formats/ownership-marker.ts';
import type { Guest, Lab } from '../../config/lab.ts';
import { listGuestNics, getEgressSettings } from '../../config/networks.ts';
import type { OciSource } from '../../config/oci.ts';
import { getHostPaths } from '../../config/paths.ts';
import type { GuestFileSpec } from '../../steps/guest-files.ts';
import {
  kernelDependentUnits,
  type ImageRequirements,
  listStaticNeighbours,
  buildResolvConfFiles,
  type SystemDriver,
  buildSystemdIdentityFiles,
} from './system-driver.ts';
import type { OciImageSpec } from '../../steps/images/install-image.ts';
import setAddresses from './set-addresses.sh';

/* An OCI image may contain any distribution with systemd, sshd and ip(8). Nothing else is assumed. */

const networkScriptPath = '/etc/cluster-lab/set-addresses.sh';
const networkCommandsPath = '/etc/cluster-lab/network';

const networkUnit = `[Unit]
Description=The addresses of this guest
DefaultDependencies=no
Wants=network.target
Before=network.target network-online.target

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh ${networkScriptPath} ${networkCommandsPath}
`;

/** sshd(8) options that override the image's sshd_config, because lab opens many root sessions in parallel. */
const sshdOptions = [
  'PermitRootLogin=yes',
  'PubkeyAuthentication=yes',
  'AuthorizedKeysFile=.ssh/authorized_keys',
  'MaxStartups=200',
  'UseDNS=no',
];

/** sshd(8) must be started by its absolute path, which differs between distributions. */
const renderSshdUnit = (keyType: string) => `[Unit]
Description=OpenSSH server
After=network.target

[Service]
ExecStart=/bin/sh -c 'exec "$$(command -v sshd)" -D -p 22 \
-h /etc/ssh/ssh_host_${keyType}_key -o ${sshdOptions.join(' -o ')}'
ExecReload=/bin/sh -c 'kill -HUP $MAINPID'
KillMode=process
Restart=on-failure
RuntimeDirectory=sshd
`;

/** Units that would take over the NICs, block ports or start a second sshd. Users can still start them manually. */
const conflictingUnits = [
  '(NetworkManager|systemd-networkd|wicked|dhcpcd|cloud-)[\\w.-]*',
  '(networking|firewalld|ufw)\\.service',
  'sshd?\\.(service|socket)',
  'sshd-keygen[\\w.@-]*',
];

/**
 * Units that only slow down the boot. Three rebuild caches that the image already has, D-Bus activates
 * systemd-logind on demand, and nothing needs cluster-glue's logd.
 */
const unneededUnits = ['(ldconfig|systemd-(hwdb|journal-catalog)-update|systemd-logind|logd)\\.service'];

function buildOciImageSpec(lab: Lab, source: OciSource, requirements: ImageRequirements): OciImageSpec {
  const unit = (name: string, text: string) => ({ path: `/etc/systemd/system/${name}`, mode: 0o644, text });
  const files = [
    { path: networkScriptPath, mode: 0o644, text: setAddresses },
    unit('cluster-lab-network.service', networkUnit),
    unit('sshd.service', renderSshdUnit(getHostPaths(lab).keyType)),
    unit('basic.target.d/cluster-lab.conf', '[Unit]\nWants=cluster-lab-network.service sshd.service\n'),
    // An empty file masks a unit (systemd.unit(5)) or a generator (systemd.generator(7)) of the same name.
    ...[...kernelDependentUnits, 'sys-kernel-config.mount'].map((name) => unit(name, '')),
    { path: '/etc/systemd/system-generators/systemd-ssh-generator', mode: 0o644, text: '' },
    ...requirements.files,
  ];
  return {
    source,
    files,
    disabledUnits: [
      ...conflictingUnits,
      ...unneededUnits,
      ...requirements.offAtBoot.map((name) => name.replaceAll('.', '\\.')),
    ],
  };
}

/** A container's NICs are named eth0, eth1 … in network order (container/connect-nics.sh). */
function buildOciIdentityFiles(lab: Lab, guest: Guest, keys?: readonly GuestFileSpec[]): readonly GuestFileSpec[] {
  const { gateway } = getEgressSettings(lab);
  const nics = listGuestNics(lab, guest);
  const nicCommands = [
    ...nics.flatMap(({ network: { prefix }, address }, n) => [
      `link set eth${n} up`,
      `address replace ${address}/${prefix} broadcast + dev eth${n}`,
    ]),
    ...(gateway ? [`route replace default via ${gateway.address}`] : []),
  ].join('\n');
  const neighbours = nics.flatMap((_, n) =>
    listStaticNeighbours(lab, guest, n).map(
      ({ address, mac }) => `neighbour replace ${address} lladdr ${mac} dev eth${n}\n`,
    ),
  );
  const header = `${renderMarkerLine(lab.name)}\n${nicCommands}\n`;
  // Other guests come and go, so allow a live update if only the neighbour entries differ.
  const live = (current: string) => current.replaceAll(/^(#|neighbour ).*\n/gm, '') === `${nicCommands}\n`;
  return [
    { path: networkCommandsPath, mode: 0o644, text: header + neighbours.join(''), live },
    ...buildResolvConfFiles(lab),
    ...buildSystemdIdentityFiles(lab, guest, keys),
  ];
}

/** Wraps a system driver so that it also handles guests that boot from an OCI image. */
export const addOciImageSupport = (system: SystemDriver): SystemDriver => ({
  ...system,
  image: (lab, image, requirements) =>
    image.install.by === 'oci'
      ? buildOciImageSpec(lab, image.install, requirements)
      : system.image(lab, image, requirements),
  identity: (lab, guest, keys) =>
    guest.image.install.by === 'oci' ? buildOciIdentityFiles(lab, guest, keys) : system.identity(lab, guest, keys),
});
