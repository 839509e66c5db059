import { UsageError, fail, type ProgramHandler, succeed } from '../call.ts';
import type { SimulatedMachine } from '../world.ts';
import { getCmanState } from './cman.ts';
import { stopXvmd } from './xvmd.ts';

/** Renders the /proc files that show fence_xvmd's command line and UDP port. Returns undefined for other paths. */
export function renderXvmdProcFile(machine: SimulatedMachine, path: string): Buffer | undefined {
  const { pid, xvmd, listener } = machine.state.services.fence_xvmd ?? {};
  if (path === `/proc/${pid}/cmdline`) return Buffer.from(xvmd?.argv.map((word) => `${word}\0`).join('') ?? '');
  if (path !== '/proc/net/udp') return undefined;
  const port = listener?.port.toString(16).toUpperCase().padStart(4, '0');
  const row =
    '  77: ' +
    `00000000:${port} 00000000:0000 07 00000000:00000000 00:00000000 00000000     0        0 9120 2 ffff8800\n`;
  return Buffer.from(
    `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid\n${xvmd?.ready ? row : ''}`,
  );
}

/** Returns fence_xvmd's PID. No other daemon is simulated as a process. */
function findPid({ state }: SimulatedMachine, name: string | undefined): number | undefined {
  if (name !== 'fence_xvmd') throw new UsageError('only fence_xvmd is simulated');
  return state.services.fence_xvmd?.pid;
}

const pidof: ProgramHandler = ({ machine, args: [name] }) => {
  const pid = findPid(machine, name);
  return pid === undefined ? { code: 1 } : succeed(`${pid}\n`);
};

const killall: ProgramHandler = ({ machine, args: [name] }) => {
  const cman = getCmanState(machine);
  if (name === 'fenced' && cman) {
    cman.isFencedDead = true;
    return succeed();
  }
  if (findPid(machine, name) === undefined) return fail(1, `${name}: no process killed`);
  stopXvmd(machine);
  return succeed();
};

const kill: ProgramHandler = ({ machine, args: [signal = '', pid = ''] }) => {
  if (signal !== '-TERM') throw new UsageError(`${signal} is not simulated`);
  if (pid !== String(findPid(machine, 'fence_xvmd'))) return fail(1, `kill: (${pid}) - No such process`);
  stopXvmd(machine);
  return succeed();
};

export const processPrograms: Readonly<Record<string, ProgramHandler>> = { kill, killall, pidof };
