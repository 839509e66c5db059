import type { Failure, StepEvent } from './event.ts';
import { advise, joinHints, labCommand, labUpAdopting } from './hint.ts';

/** Steps that failed for the same reason. */
export interface FailureGroup {
  readonly steps: readonly [StepEvent, ...StepEvent[]];
  readonly failure: Failure;
  /** Set if the message lists all conflicting objects, and so does not belong to any single step. */
  readonly isConflictList?: true;
}

/**
 * Groups failed steps by message, since an unreachable host makes many steps fail in the same way.
 * Multiple conflicts with unmanaged objects are merged into one group, which comes first.
 */
export function groupStepFailures(failed: readonly StepEvent[]): readonly FailureGroup[] {
  const conflicting = failed.filter(({ failure }) => failure?.adoptable !== undefined);
  const adoptables = conflicting.flatMap(({ failure }) => failure?.adoptable ?? []);
  const objects = new Set(adoptables.map(({ what }) => what));
  const listed = objects.size > 1 ? conflicting : [];
  const others = failed.filter((step) => !listed.includes(step));
  const groups = others.flatMap((step): FailureGroup | [] => {
    const [first, ...duplicates] = others.filter(({ failure }) => failure?.message === step.failure?.message);
    const { failure = { name: 'Error', message: 'unknown error' } } = step;
    return first === step ? { steps: [step, ...duplicates], failure } : [];
  });
  const [first, ...rest] = listed;
  if (!first) return groups;
  const message = [`${objects.size} objects already exist but were not created by lab:`, ...objects].join('\n  ');
  const example = adoptables.find(({ adopt }) => !adopt.join().includes('/')) ?? adoptables[0];
  const lines = [
    advise(
      'if you created these objects for this lab, you can adopt them; for a preview, run: ',
      labCommand('up', '--adopt', 'all', '--dry-run'),
    ),
    advise('to adopt individual objects, name each one, for example: ', labUpAdopting(example?.adopt)),
    'otherwise, rename or remove the objects, or avoid the conflict as follows:',
    ...new Set(adoptables.map(({ instead }) => `  ${instead}`)),
  ];
  const hint = joinHints(lines, '\n');
  return [
    {
      steps: [first, ...rest],
      failure: { name: 'UnmanagedObjectError', message, hint, permanent: true },
      isConflictList: true,
    },
    ...groups,
  ];
}
