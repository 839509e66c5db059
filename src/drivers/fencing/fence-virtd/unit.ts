import { createCommandFix, type Fix } from '../../checks/check.ts';
import type { Lab, LabOnHost } from '../../../config/lab.ts';
import { fenceXvmDefaults } from '../fence-xvm.ts';

/**
 * Returns fence_virtd's unit name, config path, and unit file path and contents.
 *
 * On the default port, the unit file is a drop-in for the distribution's unit. fence_virtd supports only one key,
 * so a second lab on the same host runs a separate instance on another port. The daemon runs in the foreground
 * (-F), the only mode in which it logs requests and key mismatches. stdbuf flushes each line to the journal
 * immediately.
 */
export function getVirtdUnitInfo({ name, fencing }: Pick<Lab, 'name' | 'fencing'>) {
  const execStart = '/usr/bin/stdbuf -oL /usr/sbin/fence_virtd -F -d2';
  if (fencing.port === fenceXvmDefaults.port) {
    return {
      unit: 'fence_virtd',
      conf: '/etc/fence_virt.conf',
      unitFile: '/etc/systemd/system/fence_virtd.service.d/cluster-lab.conf',
      // The empty ExecStart= clears the command set by the distribution's unit.
      unitText: `[Service]\nType=simple\nExecStart=\nExecStart=${execStart}\n`,
    };
  }
  const unit = `fence_virtd@${name}`;
  const conf = `/etc/fence_virt-${name}.conf`;
  return {
    unit,
    conf,
    unitFile: `/etc/systemd/system/${unit}.service`,
    unitText: `[Unit]
Description=Fence-Virt system host daemon of the lab ${name}
After=network-online.target libvirtd.service

[Service]
Type=simple
ExecStart=${execStart} -f ${conf} -p /run/${unit}.pid
`,
  };
}

/** Returns a fix that starts or restarts fence_virtd. */
export const virtdSystemctlFix = (lab: LabOnHost, verb: 'start' | 'restart', message: string): Fix =>
  createCommandFix(message, lab.host.name, ['systemctl', verb, getVirtdUnitInfo(lab).unit]);

/** Returns the fix that restarts fence_virtd, which reads its configuration and key only at startup. */
export const restartVirtdFix = (lab: LabOnHost): Fix => virtdSystemctlFix(lab, 'restart', 'restart fence_virtd');
