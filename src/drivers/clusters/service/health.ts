import type { Guest } from '../../../config/lab.ts';
import { listGuestAliases } from '../../../config/nodes.ts';
import { HEALTH_CHECK_PATH } from '../../../config/paths.ts';
import { wrapUserProgramArgv, outputLimitMessage } from '../../../util/user-program.ts';
import { InterruptedError, LabError } from '../../../model/errors.ts';
import type { CommandResult, HostReader } from '../../../model/host.ts';
import { toPlainText } from '../../../util/text.ts';
import type { ServiceNodeHealth } from '../view.ts';
import { truncateText } from '../../../model/excerpt.ts';

type Nodes = readonly Pick<Guest, 'name' | 'address'>[];

/** How long the health program may run. */
const healthTimeoutSeconds = 10;

export const healthCheckArgv = wrapUserProgramArgv(
  'timeout',
  '--verbose',
  '--kill-after=1',
  String(healthTimeoutSeconds),
  HEALTH_CHECK_PATH,
);

/** How long to wait for a running guest to respond. */
const guestTimeoutMs = 1000 * (healthTimeoutSeconds + 3);

/** Guests with an outstanding health check. Another read would only queue behind it. */
const overdueGuests = new WeakSet<HostReader>();

const sleepOneSecond = () => new Promise<undefined>((wake) => setTimeout(() => wake(undefined), 1000).unref());

/**
 * Runs the `cluster.health` program on a guest.
 * @param readHaltedState - returns the domain's state if it prevents a response, such as `paused` or `shut off`
 * @throws InterruptedError
 */
export async function readServiceHealth(
  reader: HostReader,
  nodes: Nodes,
  readHaltedState: () => Promise<string | undefined>,
): Promise<ServiceNodeHealth> {
  const guest = reader.name;
  const response = overdueGuests.has(reader) ? 'late' : await readWithTimeout(reader, nodes, readHaltedState);
  if (response !== 'late' && response.is !== 'silent') return response;
  const halted = await readHaltedState();
  if (halted !== undefined) return { guest, is: 'halted', message: `${guest} is ${halted}` };
  return response === 'late' ? { guest, is: 'silent', message: `${guest} is not responding` } : response;
}

/** Waits for a guest's response, giving up early if the guest is halted. */
async function readWithTimeout(reader: HostReader, nodes: Nodes, readHaltedState: () => Promise<string | undefined>) {
  const response = runHealthCheck(reader, nodes);
  for (let waitedMs = 0; waitedMs < guestTimeoutMs; waitedMs += 1000) {
    const health = await Promise.race([response, sleepOneSecond()]);
    if (health) return health;
    if ((await readHaltedState()) !== undefined) break;
  }
  overdueGuests.add(reader);
  // A late response is stale, so discard it.
  const clearOverdue = () => overdueGuests.delete(reader);
  response.then(clearOverdue, clearOverdue);
  return 'late';
}

async function runHealthCheck(reader: HostReader, nodes: Nodes): Promise<ServiceNodeHealth> {
  const guest = reader.name;
  try {
    return parseHealthResult(await reader.read(healthCheckArgv), guest, nodes);
  } catch (error) {
    if (error instanceof InterruptedError || !(error instanceof LabError)) throw error;
    return { guest, is: 'silent', message: `${guest} is not responding: ${firstLine(error.message)}` };
  }
}

/** Interprets the health program's exit code and output. */
export function parseHealthResult(
  { code, stdout, stderr }: Pick<CommandResult, 'code' | 'stdout' | 'stderr'>,
  guest: string,
  nodes: Nodes,
): ServiceNodeHealth {
  const unclear = (what: string): ServiceNodeHealth => ({
    guest,
    is: 'unclear',
    message: `the health check on ${guest} ${what}`,
  });
  const reason = firstLine(stderr) || `exit code ${code}`;
  // The program itself may use the exit codes of timeout(1), so go by its message.
  if (stderr.includes('timeout: sending signal TERM')) return unclear(`timed out after ${healthTimeoutSeconds} s`);
  if (stderr.includes(outputLimitMessage)) return unclear('produced too much output');
  if (code === 126 || code === 127) return unclear(`could not be run: ${reason}`);
  if (code !== 0) return { guest, is: 'unhealthy', message: `${guest} is unhealthy: ${reason}` };
  const output = stdout.trim();
  if (output === '') return { guest, is: 'healthy', message: `${guest} is healthy but reports no leader` };
  const leader = nodes.find(({ name, address }) => [...listGuestAliases(name), address].includes(output))?.name;
  if (leader === undefined) {
    const names = nodes.map(({ name }) => name).join(', ');
    const printed = JSON.stringify(truncateText(output, 60));
    return unclear(`printed ${printed}; it must print the leader's name (one of ${names}) or nothing`);
  }
  return {
    guest,
    is: 'healthy',
    leader,
    message: `${guest} ${leader === guest ? 'is the leader' : `is following ${leader}`}`,
  };
}

const firstLine = (text: string) => truncateText(toPlainText(text).trim().split('\n', 1).join(), 200);
