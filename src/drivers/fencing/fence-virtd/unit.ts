import { commandCure, type Cure } from '../../../doctor/checks/check.ts';
import type { Lab, LabOnHost } from '../../../config/lab.ts';
import type { Reader } from '../../../model/host.ts';
import { mustRead } from '../../../model/must-run.ts';
import { textOf } from '../../../model/change.ts';
import { usual } from '../fence-xvm.ts';

/**
 * The systemd unit of fence_virtd, its configuration, and the file that lab writes for the unit.
 * On the usual port, this file is a drop-in for the distribution's unit. A fence_virtd has only one key,
 * so a second lab on the same host has another port and its own fence_virtd. fence_virtd runs in the foreground (-F),
 * because it logs requests and wrong keys only there. stdbuf sends each line to the journal at once.
 */
export function virtdOf({ name, fencing }: Pick<Lab, 'name' | 'fencing'>) {
  const start = '/usr/bin/stdbuf -oL /usr/sbin/fence_virtd -F -d2';
  if (fencing.port === usual.port) {
    return {
      unit: 'fence_virtd',
      conf: '/etc/fence_virt.conf',
      unitFile: '/etc/systemd/system/fence_virtd.service.d/cluster-lab.conf',
      // The empty ExecStart= removes the command of the distribution's unit.
      unitText: `[Service]\nType=simple\nExecStart=\nExecStart=${start}\n`,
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
ExecStart=${start} -f ${conf} -p /run/${unit}.pid
`,
  };
}

export const systemctl = (lab: LabOnHost, verb: 'start' | 'restart', says: string): Cure =>
  commandCure(says, lab.host.name, ['systemctl', verb, virtdOf(lab).unit]);

/** fence_virtd reads its configuration and key only when it starts. */
export const restartVirtd = (lab: LabOnHost): Cure => systemctl(lab, 'restart', 'start fence_virtd again');

/**
 * Starts to follow the log of fence_virtd on all hosts, because a request goes to all of them,
 * and the first one that calls back answers.
 * @returns a function that reads what was logged since this call.
 *   Undefined if a fence_virtd does not log requests, because somebody removed what lab wrote for its unit
 * @throws CommandFailed if a log cannot be read, because an empty one would mean that no request arrived
 */
export async function followLog(hosts: readonly Reader[], lab: Lab) {
  const { unit, unitFile } = virtdOf(lab);
  const logs = await Promise.all(
    hosts.map(async (host) => {
      const [end, file] = await Promise.all([
        mustRead(host, ['journalctl', '-u', unit, '-n', '0', '--show-cursor']),
        host.readFile(unitFile),
      ]);
      const cursor = /^-- cursor: (\S+)/m.exec(end.stdout)?.[1];
      return { host, since: cursor === undefined ? [] : [`--after-cursor=${cursor}`], text: textOf(file) };
    }),
  );
  if (!logs.every(({ text }) => text?.includes('-d2'))) return undefined;
  return async () => {
    const read = logs.map(async ({ host, since }) => {
      const { stdout } = await mustRead(host, ['journalctl', '-u', unit, '-o', 'cat', '--no-pager', ...since]);
      return stdout.trimEnd().split('\n').slice(-40);
    });
    return (await Promise.all(read)).flat();
  };
}
