import { poll } from '../../../../util/poll.ts';
import type { GuestProcess } from '../../agents/subreaper.ts';
import { type AgentUnderTest, AgentViolationError } from '../../agents/agent-under-test.ts';
import { findMainProcess, isSleepProcess } from '../../agents/processes.ts';

/** How long a helper such as send_arp, or a second server that finds its port in use, may take to exit. */
const settleTimeoutMs = 10_000;

/** Splits the current processes into those that ran before, and new ones that do not descend from them. */
function compareProcesses(before: readonly GuestProcess[], now: readonly GuestProcess[]) {
  const ranBefore = ({ pid }: GuestProcess) => before.some((old) => old.pid === pid);
  const isInOldTree = (item: GuestProcess | undefined): boolean =>
    item !== undefined && (ranBefore(item) || isInOldTree(now.find(({ pid }) => pid === item.parent)));
  const relevant = now.filter((item) => !isSleepProcess(item) || now.every(isSleepProcess));
  return { survivors: relevant.filter(ranBefore), launched: relevant.filter((item) => !isInOldTree(item)) };
}

/**
 * Repeats an action and asserts that it launched no second server. This cannot wait until after the stop, which
 * may kill both servers by name.
 * @returns the former main process, if the action restarted the server
 * @throws AgentViolationError
 */
export async function assertIdempotent(
  agent: AgentUnderTest,
  action: 'start' | 'promote' | 'demote',
  repeat: () => Promise<void>,
): Promise<GuestProcess | undefined> {
  const before = (await agent.hasServer()) ? await agent.readProcesses() : [];
  const stateBefore = await agent.readAddedState();
  await repeat();
  const state = await agent.readAddedState();
  const count = (lines: readonly string[], line: string) => lines.filter((other) => other === line).length;
  const duplicate = stateBefore.find((line) => count(state, line) > count(stateBefore, line));
  if (duplicate !== undefined) agent.warnings.push(`the second ${action} added a duplicate ${duplicate}`);

  const formerMain = findMainProcess(before);
  if (!formerMain) return undefined;
  const compare = async () => compareProcesses(before, await agent.readProcesses());
  const readSettled = async () => {
    const found = await compare();
    return (found.launched.length === 0 || found.survivors.length === 0) && found;
  };
  const { survivors, launched } =
    (await poll(readSettled, { timeoutMs: settleTimeoutMs, intervalMs: 200 })) ?? (await compare());
  const findTwin = (old: GuestProcess) => launched.find(({ name }) => name === old.name);
  const main = survivors.find(({ pid }) => pid === formerMain.pid) ?? findMainProcess(survivors);
  // If the former main process exited without a successor, it was only a helper of the previous action.
  if (!main || (main.pid !== formerMain.pid && findTwin(formerMain))) return formerMain;
  const twin = findTwin(main);
  if (!twin) return undefined;
  throw new AgentViolationError(
    `the second ${action} launched a second server (${main.name}, PIDs ${main.pid} and ${twin.pid})`,
  );
}
