import { command } from '../../model/change.ts';
import { asArgument, sh } from '../../model/sh.ts';
import type { Step } from '../../model/step.ts';
import { runningPid } from '../running-pid.ts';
import { startedApart } from './apart.ts';
import fenceAgent from './fence-box.sh';
import type { Box } from './paths.ts';
import powerSwitch from './power-switch.sh';
import sendCode from './send-code.pl';
import { type Placed, step } from '../../steps/step.ts';

/**
 * Where each box sees the directory `power` (paths.ts).
 * Through the pipes there, fence_box asks the machine to cut the power of a box.
 */
export const powerDirectory = '/var/lib/fence_box';

/** The fence agent with which Pacemaker cuts the power of a box. */
export const fenceBox = { path: '/usr/sbin/fence_box', mode: 0o755, text: fenceAgent };

/** Starts the program on the machine that cuts the power of boxes, as a switched power strip does for real hosts. */
export function powerSwitched(placed: Placed, boxes: readonly [Box, ...Box[]]): Step {
  const [first] = boxes;
  const { power, powerPid: pid } = first;
  // The directories get no slash at their end, because such an argument marks the process of a box (start.ts).
  const pairs = boxes.map(({ name, state }) => `${name}=${state}`);
  const start = startedApart(
    first,
    'power',
    `${power}.log`,
    sh(powerSwitch, power, pid, asArgument(sendCode), ...pairs),
  );
  // The pid file appears a moment after the command has ended.
  const settle = { timeoutMs: 10_000, hint: `read its log: ${power}.log` };
  return step({ ...placed, settle }, async ({ host: local }) => {
    if ((await runningPid(local, { pid })) !== undefined) return [];
    return [command(start, { why: `answer requests of fence_box in ${power}` })];
  });
}
