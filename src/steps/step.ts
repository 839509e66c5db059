import { wait } from '../model/change.ts';
import { Refused } from '../model/errors.ts';
import type { HostName } from '../model/host.ts';
import type { Node, Readers, Step } from '../model/step.ts';

/** What a recipe decides about each step: its id, its host, and the steps that it waits for. */
export type Slot = Pick<Step, 'id' | 'on' | 'after'>;

/** A slot, with the title of its step. */
export type Placed = Slot & Pick<Step, 'title'>;

/** How a driver does a step. The recipe calls it with the slot of the step. */
export type How<N extends Node = Step> = (slot: Slot) => N;

/** A step whose id contains a name that differs between drivers, such as the name of the service that it starts. */
export interface NamedHow {
  readonly name: string;
  readonly how: How;
}

export const step = (work: Omit<Step, 'missing'>, missing: Step['missing']): Step => ({ ...work, missing });

/**
 * Returns a function that places steps on a host: in the chapter `sandbox`, `place('run', …)` has the id `sandbox.run`.
 */
export const placesOn =
  (chapter: string, on: HostName) =>
  (name: string, title: string, after: readonly Node[]): Placed => ({ id: `${chapter}.${name}`, title, on, after });

/** A problem that lab cannot solve itself, and what the user can do. */
export interface Broken {
  readonly says: string;
  readonly hint: string;
}

/**
 * A condition that lab checks but must not fix itself.
 * @param broken returns the problem and its solution, or undefined if the condition is met
 */
export function requirement(placed: Placed, broken: (readers: Readers) => Promise<Broken | undefined>): Step {
  return step(placed, async (readers) => {
    const problemFound = await broken(readers);
    if (problemFound) throw new Refused(problemFound.says, problemFound.hint);
    return [];
  });
}

/**
 * Waits for a state that comes without any change by lab.
 * @param missing returns what is still missing, or undefined if the state is reached
 */
export function awaited(
  placed: Placed,
  settle: NonNullable<Step['settle']>,
  missing: (readers: Readers) => Promise<string | undefined>,
): Step {
  return step({ ...placed, settle }, async (readers) => {
    const problem = await missing(readers);
    return problem === undefined ? [] : [wait(problem)];
  });
}
