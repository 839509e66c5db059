import type { Guest, Lab } from '../../../config/lab.ts';
import { filterAsync } from '../../../util/async-arrays.ts';
import { readIfReachable, UnsuitableMachineError } from '../../../model/errors.ts';
import { type Argv, type Host, type HostPool, type HostReader, formatHostName } from '../../../model/host.ts';
import { runOrThrow } from '../../../util/run-or-throw.ts';
import { toInlineScript } from '../../../model/sh.ts';
import { inUserNamespaceArgv } from '../namespaces.ts';
import { readProcFile } from '../running-pid.ts';
import { listSandboxHosts } from './paths.ts';
import { advise, verbatim, type Hint, joinHints } from '../../../model/hint.ts';
import probeLimitsScript from './probe-limits.pl';

/**
 * The per-user limits, in probe-limits.pl order, and how much each sandbox host and container consumes. Measured with
 * Debian 12 and Pacemaker. Threads count as processes, and lab itself runs a few in each guest.
 */
const limits = [
  { what: 'inotify instances', sandboxHost: 8, container: 6, setting: 'fs.inotify.max_user_instances' },
  { what: 'inotify watches', sandboxHost: 40, container: 30, setting: 'fs.inotify.max_user_watches' },
  { what: 'processes', sandboxHost: 60, container: 35, setting: undefined },
] as const;

const probeArgv = (needs: readonly number[]): Argv => [
  'perl',
  '-e',
  toInlineScript(probeLimitsScript),
  ...needs.map(String),
];

/**
 * Checks that the user's limits allow for the sandbox hosts and containers that have yet to start. A container that
 * hits a limit hangs silently during boot.
 * @param containers - the guests, if they are containers
 * @throws UnsuitableMachineError listing each limit that is too low and the command that raises it
 */
export async function assertUserLimits(hosts: HostPool, lab: Lab, containers: readonly Guest[]): Promise<void> {
  const sandboxHosts = listSandboxHosts(lab);
  const machine = hosts.host(sandboxHosts[0].machine.name);
  const exists = async (host: string, path: string) =>
    (await readIfReachable(() => hosts.host(host).stat(path))) !== undefined;
  const [running, started] = await Promise.all([
    filterAsync(sandboxHosts, ({ name }) => exists(name, '/')),
    filterAsync(containers, ({ name, host }) => exists(host, `/run/libvirt/qemu/${name}.pid`)),
  ]);
  const toStart = containers.length - started.length;
  const needs = limits.map(
    ({ sandboxHost, container }) => sandboxHost * (sandboxHosts.length - running.length) + container * toStart,
  );
  if (needs.every((need) => need === 0)) return;
  const probe = probeArgv(needs);
  // The probe must run with the sandbox's IDs. A running sandbox host may also have lower limits.
  const [sandboxHost] = running;
  const result = await (sandboxHost
    ? runOrThrow(hosts.host(sandboxHost.name), probe)
    : runOrThrow(machine, inUserNamespaceArgv(probe)));
  const available = result.stdout.split(' ').map(Number);
  const lines: Hint[] = [];
  for (const [n, { what, setting }] of limits.entries()) {
    const free = available[n] ?? 0;
    const need = needs[n] ?? 0;
    if (free >= need) continue;
    const hint = setting ? await buildSysctlHint(machine, setting, need) : await buildProcessLimitHint(machine);
    lines.push(`- the lab needs ${need} more ${what}, but the limit allows only ${free} more`, ...hint);
  }
  if (lines.length === 0) return;
  const remoteNote = sandboxHosts[0].machine.login ? '; run these commands on that machine' : '';
  throw new UnsuitableMachineError(
    `a per-user limit on ${formatHostName(machine.name)} is too low${remoteNote}:`,
    joinHints(lines, '\n  '),
  );
}

/**
 * Returns how many more sandbox hosts with containers fit within the user's limits, up to `maxCount`.
 * @param sandboxHost - a running sandbox host
 * @throws CommandFailedError if the probe fails
 */
export async function countSandboxesWithinLimits(
  sandboxHost: Host,
  containers: number,
  maxCount: number,
): Promise<number> {
  const needs = limits.map((limit) => limit.sandboxHost + limit.container * containers);
  const { stdout } = await runOrThrow(sandboxHost, probeArgv(needs.map((need) => need * maxCount)));
  const available = stdout.split(' ').map(Number);
  return Math.min(...needs.map((need, n) => Math.floor((available[n] ?? 0) / need)));
}

async function buildSysctlHint(machine: HostReader, setting: string, need: number): Promise<readonly Hint[]> {
  const current = Number(await readProcFile(machine, `sys/${setting.replaceAll('.', '/')}`));
  return [
    '    stop other labs or programs, or raise the limit until the next reboot',
    advise('    run: ', verbatim(`sudo sysctl ${setting}=${Math.max(2 * current, current + need)}`)),
  ];
}

async function buildProcessLimitHint(machine: HostReader): Promise<readonly Hint[]> {
  const uid = (await machine.read(['id', '-u'])).stdout.trim();
  return [
    '    stop other labs or programs, or raise the limit (nproc in /etc/security/limits.conf or systemd TasksMax)',
    advise(
      '    to see both limits, run: ',
      verbatim(`grep processes /proc/self/limits; systemctl show --property TasksMax user-${uid}.slice`),
    ),
  ];
}
