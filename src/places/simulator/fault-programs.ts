import { type ProgramCall, fail, getopt, type ProgramHandler, succeed, type ProgramResult } from './call.ts';
import { resolveFenceRace, fenceLostNode } from './pacemaker-cluster.ts';
import { listGuestNics, listRunningGuests } from './guests.ts';
import { fenceGuest } from './fence.ts';
import { findGuestByAddress } from './network-programs.ts';

/** The programs that inject faults into guests: kernel panics and network partitions. */

/** The command that lab uses to trigger a kernel panic (sysrq(7), `c`). */
export const kernelPanicScript = '(sleep 3; echo c > /proc/sysrq-trigger) > /dev/null 2>&1 &';

/** `sh -c` for the kernel panic command only. libvirt then restarts the domain (on_crash). */
export const runKernelPanicScript: ProgramHandler = ({ world, machine, args: [flag, line = '', ...extra] }) => {
  if (flag !== '-c' || line !== kernelPanicScript || extra.length > 0) return fail(127, `sh: not simulated: ${line}`);
  if (!machine.running) return fail(2, 'sh: a kernel panic on dom0 is not simulated');
  fenceLostNode(world, machine.running);
  fenceGuest(world, machine.name, 'reboot');
  return succeed();
};

/** nft(8) with a table that drops packets between guests, causing them to fence each other. */
export const nft: ProgramHandler = ({ world, args }) => {
  const text = args.join(' ');
  // libvirt's rules are not simulated. Pretend that nft is missing, so that lab skips reading them.
  if (text === '-j list ruleset') return fail(127, 'sh: 1: nft: not found');
  if (!/^(delete )?table /.test(text)) return fail(1, `nft: not simulated: ${text}`);
  const partitioned = listRunningGuests(world).filter((guest) =>
    listGuestNics(guest).some(({ mac }) => text.includes(mac)),
  );
  for (const { name } of resolveFenceRace(world, partitioned)) fenceGuest(world, name, 'reboot');
  return succeed();
};

type ProgramRunner = (call: Omit<ProgramCall, 'program' | 'args'>, argv: readonly string[]) => ProgramResult;

/** Creates the handler for ssh(1) from dom0 to a guest: `ssh … root@ADDRESS SCRIPT`. */
export const createSshHandler =
  (run: ProgramRunner): ProgramHandler =>
  (call) => {
    const [login = '', script = ''] = call.args.slice(-2);
    const guest = findGuestByAddress(call.world, login.replace('root@', ''));
    return guest
      ? run({ ...call, machine: guest }, ['sh', '-c', script])
      : fail(255, `ssh: connect to ${login} failed`);
  };

/** systemd-run(1) for a unit that just waits and then runs its ExecStopPost. It never times out here. */
export const systemdRun: ProgramHandler = ({ world, machine, args }) => {
  const options = getopt(
    args.slice(0, args.indexOf('timeout')),
    ['--quiet', '--collect'],
    ['--unit', '--description', '--property'],
  );
  const unit = options.value('--unit') ?? '';
  if (machine.state.services[unit])
    return fail(
      1,
      `Failed to start transient service unit: Unit ${unit}.service was already loaded or has a fragment file.`,
    );
  const [, undo = ''] = /^ExecStopPost=:\/usr\/bin\/env (.*)$/s.exec(options.value('--property') ?? '') ?? [];
  const transient = {
    description: options.value('--description') ?? '',
    undo: JSON.parse(`[${undo.replaceAll('" "', '", "')}]`) as string[],
  };
  machine.state.services[unit] = {
    active: 'active',
    pid: world.nextPid(),
    started: world.state.clock,
    since: Date.now(),
    transient,
  };
  return succeed();
};

/**
 * Handles systemctl(1) `show` and `stop` for transient units, given a name or a pattern ending in `*`. Returns
 * undefined for other units.
 */
export function handleTransientUnits(call: ProgramCall, run: ProgramRunner): ProgramResult | undefined {
  const verb = call.args[0];
  const name = call.args.at(-1) ?? '';
  if (!name.startsWith('lab-fault-')) return undefined;
  const { services } = call.machine.state;
  const matches = (unit: string) =>
    name.endsWith('*') ? `${unit}.service`.startsWith(name.slice(0, -1)) : `${unit}.service` === name;
  const found = Object.entries(services).filter(([unit]) => matches(unit));
  if (verb === 'show')
    return succeed(
      found.map(([unit, { transient }]) => `Id=${unit}.service\nDescription=${transient?.description}\n`).join('\n'),
    );
  for (const [unit, { transient }] of found) {
    delete services[unit];
    run(call, transient?.undo ?? []);
  }
  return succeed();
}
