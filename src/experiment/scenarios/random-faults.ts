import { setTimeout } from 'node:timers/promises';
import { withContext } from '../../api/context.ts';
import type { LabHandle } from '../../api/lab-handle.ts';
import { handleOf } from '../../api/open-lab.ts';
import { assertGoesOn, quietly, type Session } from '../../api/session.ts';
import { quorateView } from '../../api/wait-for-view.ts';
import type { Fault } from '../../faults/fault.ts';
import { type RandomFault, randomFault } from '../../faults/random.ts';
import { badInput, Interrupted, LabError } from '../../model/errors.ts';
import { sayEvent, type TimedEvent } from '../../report/events.ts';
import { checkersOf } from '../checkers/of-clients.ts';
import { chosenClients, type ClientChoices, type ClientOptions } from '../clients/choices.ts';
import { warnIfEmulated } from '../emulated.ts';
import { type Experiment, Misbehaved, type Stage, type Verdict } from '../experiment.ts';
import { runExperiment } from '../run.ts';
import { subjectOf } from '../subject.ts';

export interface RandomChoices extends Pick<Experiment, 'command'> {
  /** The same number gives the same faults. */
  readonly seed: number;
  /** How long new faults begin, in milliseconds. */
  readonly for: number;
  /** Gets what lab does, and when, in milliseconds since the experiment began. */
  readonly onLine: (text: string, ms: number) => void;
}

/** What the scenario needs of a lab. */
export interface Target {
  readonly lab: Pick<LabHandle, 'fault' | 'endFaults' | 'up' | 'waitFor'>;
  /** Chooses the N-th fault, from 0 on. */
  readonly next: (n: number) => Promise<RandomFault>;
  /** How long a fault lasts, in milliseconds. */
  readonly lasts: (fault: Fault) => number;
}

/** `lab fault random`. @throws BadInput, Interrupted */
export function runRandomFaults(session: Session, options: RandomChoices & ClientOptions): Promise<Verdict> {
  return withContext(session, async (context) => {
    const clients = chosenClients(context.lab, options);
    if (!clients)
      throw badInput('lab fault random', 'found no clients, expected --write and --read, or clients in lab.yaml');
    await warnIfEmulated(context);
    const target: Target = {
      lab: handleOf(quietly(session)),
      next: async (n) => randomFault(context.lab, await quorateView(context), options.seed, n),
      // In 30 s, the cluster can notice a fault and fence a guest.
      lasts: ({ isGentle }) => (isGentle ? 10_000 : 30_000),
    };
    return runExperiment(subjectOf(context), randomFaults(target, clients, options));
  });
}

/** One fault after the other, while clients write and read. The experiment ends at the first mistake. */
export function randomFaults(target: Target, clients: ClientChoices, choices: RandomChoices): Experiment {
  const { seed, command, onLine } = choices;
  async function scenario(stage: Stage): Promise<void> {
    const tell = (text: string) => {
      stage.tell(text);
      onLine(text, Date.now() - stage.began);
    };
    let notBegun = 0;
    let hasAnyBegun = false;
    // The time is only over after a fault has begun. Without one, the experiment would prove nothing.
    for (let n = 0; !hasAnyBegun || Date.now() < stage.began + choices.for; n++) {
      const next = await target.next(n);
      const since = Date.now();
      notBegun = (await suffer(target, next, tell, stage.signal)) ? 0 : notBegun + 1;
      hasAnyBegun ||= notBegun === 0;
      if (notBegun === 5) throw new LabError('five faults in a row did not begin');
      const failure = stage.events().find((one) => one.at > since && isAgentsMistake(one, next.fault));
      if (failure) throw new Misbehaved(undefined, `${sayEvent(failure)}, after lab fault ${next.words.join(' ')}`);
      await stage.check();
    }
  }
  const leftover = 'the last fault may still go on; to end it: lab up';
  return { name: `random-${seed}`, leftover, command, seed, clients, checkers: checkersOf(clients), scenario };
}

/**
 * Begins a fault, lets the cluster react, and makes it whole again.
 * @returns whether the fault began
 * @throws LabError if the cluster does not become whole
 */
async function suffer({ lab, lasts }: Target, next: RandomFault, tell: (text: string) => void, signal?: AbortSignal) {
  /** @returns the message of its failure */
  const attempt = async (text: string, call: () => Promise<unknown>) => {
    tell(text);
    try {
      await call();
      return undefined;
    } catch (error) {
      if (!(error instanceof LabError) || error instanceof Interrupted) throw error;
      return error.message;
    }
  };
  const must = async (text: string, call: () => Promise<unknown>) => {
    const failure = await attempt(text, call);
    if (failure !== undefined) throw new LabError(`${text} failed: ${failure}`);
  };
  const [name = '', ...words] = next.words;
  const why = await attempt(`lab fault ${next.words.join(' ')}`, () => lab.fault(name, ...words));
  if (why !== undefined) {
    // Some faults cannot begin. For example, kill-resource finds no process of an IP address, or the kernel lacks the module for delay.
    tell(`this fault did not begin: ${why.replaceAll(/\s*\n\s*/g, '; ')}`);
    return false;
  }
  await setTimeout(lasts(next.fault), undefined, { signal }).catch(() => assertGoesOn({ signal }));
  // `lab up` ends faults too, but first reads the cluster, which may not answer during a fault.
  await must('lab fault end', () => lab.endFaults());
  await must('lab up', () => lab.up());
  await must('lab wait', () => lab.waitFor());
  return true;
}

/**
 * After a gentle fault, no operation of the user's agents may fail. A guest may lack an agent. If the fault broke the resource, its monitor may fail, and
 * demote may say that the resource does not run.
 */
function isAgentsMistake({ resource, failure }: TimedEvent, { isGentle, breaksResource }: Fault): boolean {
  if (!failure || !isGentle || resource?.startsWith('fence-')) return false;
  const allowed = breaksResource ? /^(probe|monitor|asyncmon|demote not running)/i : /^probe not installed/i;
  return !allowed.test(`${failure.operation} ${failure.result}`);
}
