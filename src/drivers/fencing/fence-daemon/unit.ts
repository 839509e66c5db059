import { getHostAddressOrDefault, type Lab, type LabOnHost } from '../../../config/lab.ts';
import { getHostPaths } from '../../../config/paths.ts';
import { createCommandFix, type Fix } from '../../checks/check.ts';
import { renderMarkerLine } from '../../../formats/ownership-marker.ts';
import { getUnitFilePath } from '../../../steps/unit-file.ts';
import { getXlGuestUnitName } from '../../hypervisors/xen-xl/guest-unit.ts';

/** Returns the fence daemon's unit name and its paths on the host. Each lab runs a separate daemon. */
export function getFenceDaemonPaths(lab: Lab) {
  const unit = `lab-fence-${lab.name}`;
  const { state } = getHostPaths(lab);
  return {
    unit,
    unitFile: getUnitFilePath(unit),
    program: `${state}/fence-daemon`,
    replayCache: `${state}/fence-requests`,
  };
}

/** Returns the daemon.py arguments that set the listen address and the key. */
export const getDaemonListenArgs = ({ fencing, network }: Lab): readonly string[] => [
  `--key ${fencing.key}`,
  `--bridge ${network.bridge}`,
  `--group ${fencing.address}`,
  `--port ${fencing.port}`,
];

/**
 * Renders the daemon's systemd unit. The unit is not enabled, because the bridge and guests do not start at boot
 * either.
 *
 * `xl destroy` needs root: it calls into Xen, kills the guest's QEMU process and runs the device removal scripts.
 * TasksMax allows for xl plus the eight connections per address that daemon.py permits.
 */
export function renderFenceDaemonUnit(lab: LabOnHost): string {
  const { program, replayCache } = getFenceDaemonPaths(lab);
  const args = [
    `python3 -I ${program}`,
    ...getDaemonListenArgs(lab),
    `--host-address ${getHostAddressOrDefault(lab)}`,
    `--replay-cache ${replayCache}`,
    ...lab.guests.map((guest) =>
      [guest.name, guest.uuid.toLowerCase(), guest.address, getXlGuestUnitName(guest)].join(','),
    ),
  ];
  return `${renderMarkerLine(lab.name)}
[Unit]
Description=Fence daemon for lab ${lab.name}

[Service]
Type=notify
ExecStart=${args.join(' \\\n  ')}
Restart=on-failure
TasksMax=${100 + 16 * lab.guests.length}
MemoryMax=256M
IPAddressDeny=any
IPAddressAllow=${lab.network.subnet}
RestrictAddressFamilies=AF_UNIX AF_INET AF_NETLINK
CapabilityBoundingSet=CAP_DAC_OVERRIDE CAP_IPC_LOCK CAP_KILL CAP_NET_ADMIN CAP_NET_RAW CAP_SYS_ADMIN
SystemCallFilter=@system-service
SystemCallErrorNumber=EPERM
NoNewPrivileges=yes
RestrictNamespaces=yes
ProtectSystem=strict
ReadWritePaths=${getHostPaths(lab).state} /run -/var/lib/xen -/var/log/xen
ProtectHome=read-only
PrivateTmp=yes
ProtectKernelModules=yes
ProtectControlGroups=yes
`;
}

/** Returns the fix that restarts the daemon, which reads its key only at startup. */
export const restartFenceDaemonFix = (lab: LabOnHost): Fix =>
  createCommandFix('restart the fence daemon', lab.host.name, ['systemctl', 'restart', getFenceDaemonPaths(lab).unit]);
