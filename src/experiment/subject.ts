import type { Context } from '../context/context.ts';
import { record } from './recorder/recorder.ts';
import type { Subject } from './run.ts';
import { surroundingsOf } from './surroundings.ts';

/** A lab as it is now, for an experiment. The context must stay open until the experiment has ended. */
export const subjectOf = (context: Context): Subject => ({
  record: (name) => record(context, name),
  surroundings: () => surroundingsOf(context),
  signal: context.session.signal,
});
