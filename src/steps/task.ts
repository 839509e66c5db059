import { wait } from '../model/change.ts';
import { RefusedError } from '../model/errors.ts';
import type { HostReaders, WaitPolicy, Task } from '../model/step.ts';
import type { Hint } from '../model/hint.ts';

/**
 * Creates a task.
 * @param plan - inspects the host and returns the changes that are still needed
 */
export const task = (options: Omit<Task, 'plan'>, plan: Task['plan']): Task => ({ ...options, plan });

/** A problem that lab cannot fix, with a hint for the user. */
export interface UnmetRequirement {
  readonly message: string;
  readonly hint: Hint;
}

/**
 * Creates a task that checks a precondition without attempting to fix it.
 * @param findProblem - returns the problem and a hint, or undefined if the condition is met
 */
export function requireCondition(
  title: string,
  findProblem: (readers: HostReaders) => Promise<UnmetRequirement | undefined>,
): Task {
  return task({ title }, async (readers) => {
    const problem = await findProblem(readers);
    if (problem) throw new RefusedError(problem.message, problem.hint);
    return [];
  });
}

/**
 * Creates a task that waits for a condition without changing anything.
 * @param describePending - returns what is still pending, or undefined once the condition is met
 */
export function waitForCondition(
  title: string,
  waitPolicy: WaitPolicy,
  describePending: (readers: HostReaders) => Promise<string | undefined>,
): Task {
  return task({ title, waitPolicy }, async (readers) => {
    const problem = await describePending(readers);
    return problem === undefined ? [] : [wait(problem)];
  });
}
