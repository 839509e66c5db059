import { chosenChapters, withoutRun } from '../../recipes/runs/up.ts';
import type { Lab } from '../config/lab.ts';
import { badInput } from '../model/errors.ts';
import type { StepEvent } from '../model/event.ts';
import { type RunChoices, runChapters } from '../context/run.ts';
import type { Session } from '../context/session.ts';
import { onStartedHosts } from './started-hosts.ts';

export interface UpChoices extends RunChoices {
  /** The ids of the chapters to run, such as `['4']`. Default: all. */
  readonly only?: readonly string[];
  /** Guests that do not boot. lab cuts their power, and starts the cluster on the others. */
  readonly without?: readonly string[];
}

/** Creates the lab, or what is missing of it. @throws what `runChapters` throws */
export async function bringUp(
  session: Session,
  { only, without, ...chosen }: UpChoices = {},
): Promise<{ readonly lab: Lab; readonly steps: readonly StepEvent[] }> {
  if (only && without) throw badInput('lab up', 'found only and without, expected one of them');
  const flags = [
    ...(session.adopt ?? []).flatMap((name) => ['--adopt', name]),
    ...(without ?? []).flatMap((name) => ['--without', name]),
  ];
  const command = ['lab up', ...flags].join(' ');
  return onStartedHosts(session, chosen, async (context, choices) => {
    const { lab } = context;
    const all = context.chapters();
    const chapters = without ? withoutRun(lab, all, without) : chosenChapters(all, only);
    const leaving = lab.leaving.map(({ name }) => name).join(', ');
    const why = leaving === '' ? '' : `lab.yaml no longer has ${leaving}: `;
    // Without `losses`, lab does not ask. The user has named the guests that lose their power.
    const losses = without ? undefined : `${why}lab up removes from ${lab.name}`;
    return {
      lab,
      steps: await runChapters(context, chapters, { ...choices, losses, command, mends: !without, mayBeAbsent: true }),
    };
  });
}
