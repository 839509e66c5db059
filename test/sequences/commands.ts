import * as fc from 'fast-check';
import { buildLabConfig, type LabConfig } from '../rules/lab-files.ts';
import { expectConvergence, mustRun } from './convergence.ts';
import { anyEdit, anyGuest, guestNames } from './edits.ts';
import { expectMarkersIntact, writeMarkers } from './markers.ts';
import { isFullUp, type LabModel, listGuests, listNodes } from './model.ts';
import type { Kill, Platform } from './platform.ts';
import { runAndFollowHints, runAndKill } from './run-command.ts';
import { expectServiceReady } from './service.ts';
import type { LabShell } from './shell.ts';

/** One step of a sequence. */
export type SequenceCommand = fc.AsyncCommand<LabModel, LabShell>;

/** Checks the invariants that do not depend on the command. */
async function checkLab(shell: LabShell, model: LabModel): Promise<void> {
  if (!model.hasChanged) return;
  model.hasChanged = false;
  await expectMarkersIntact(shell, model);
  const copy = shell.onCopy();
  if (!copy) return;
  await expectConvergence(copy, { ...model, snapshots: new Map(model.snapshots) });
  await mustRun(copy, ['fence-test']);
  // The copy shares lab.yaml, and may have reverted it.
  copy.writeConfig(model.config);
}

/** Checks that the guests or the snapshot that a command needs may exist. Other tests cover misspelt names. */
function hasTargets({ config, applied, snapshots }: LabModel, args: readonly string[]): boolean {
  const target = args.at(-1) ?? '';
  // A single node fails every scenario, and rightly so.
  if (args[0] === 'check') return listNodes(config).length > 1;
  if (args[0] === 'snapshot') return args[1] === 'save' || snapshots.has(target);
  return !guestNames.includes(target) || [config, applied].flatMap(listGuests).includes(target);
}

export const labCommand = (args: readonly string[], kill?: Kill): SequenceCommand => ({
  check: (model) => hasTargets(model, args),
  async run(model, shell) {
    if (kill) await runAndKill(shell, model, args, kill);
    else if ((await runAndFollowHints(shell, model, args)).code === 0 && isFullUp(args)) {
      await expectServiceReady(shell, model);
      await writeMarkers(shell, model);
    }
    await checkLab(shell, model);
  },
  toString: () => `${kill ? 'killed ' : ''}lab ${args.join(' ')}`,
});

/** @param edit - undefined to revert the edits that have not been applied */
export function editCommand(platform: Platform, edit: LabConfig | undefined, next?: SequenceCommand): SequenceCommand {
  const apply = (model: LabModel) => (edit ? buildLabConfig(edit, model.config) : model.applied);
  return {
    check: (model) => platform.canRun(apply(model)) && JSON.stringify(apply(model)) !== JSON.stringify(model.config),
    async run(model, shell) {
      Object.assign(model, { config: apply(model), hasChanged: true });
      shell.writeConfig(model.config);
      await (next ? next.run(model, shell) : checkLab(shell, model));
    },
    toString: () => `edit ${edit ? Object.keys(edit).join(', ') : '(revert)'}${next ? `, ${String(next)}` : ''}`,
  };
}

/** Runs `lab up` with a mistake in lab.yaml, and again once it is corrected. */
export function mistakeCommand(
  platform: Platform,
  [mistake, correction]: Platform['mistakes'][number],
  kill?: Kill,
): SequenceCommand {
  const apply = (edit: LabConfig, model: LabModel) => buildLabConfig(edit, model.config);
  return {
    check: (model) => model.config === model.applied && platform.canRun(apply(correction, model)),
    async run(model, shell) {
      model.config = apply(mistake, model);
      shell.writeConfig(model.config);
      await runAndKill(shell, model, ['up'], kill ?? {});
      model.config = apply(correction, model);
      shell.writeConfig(model.config);
      await labCommand(['up']).run(model, shell);
    },
    toString: () => `${kill ? 'killed ' : ''}lab up with a mistake in ${Object.keys(mistake).join(', ')}`,
  };
}

const words = (...lines: readonly string[]) => fc.constantFrom(...lines.map((line) => line.split(' ')));
const withGuest = (...lines: readonly string[]) =>
  fc.tuple(words(...lines), anyGuest).map(([args, guest]) => [...args, guest]);

/** Draws the arguments of a command. */
function anyArguments({ hasSandbox, faults }: Platform): fc.Arbitrary<readonly string[]> {
  // Other hosts refuse these commands.
  const sandboxWeight = hasSandbox ? 4 : 0.1;
  const weighted: readonly (readonly [number, fc.Arbitrary<readonly string[]>])[] = [
    [3, words('up')],
    [2, fc.integer({ min: 0, max: 10 }).map((chapter) => ['up', '--only', String(chapter)])],
    [2, withGuest('up --without')],
    [2, words('down')],
    [1, words('destroy')],
    [3, withGuest(...faults.map((fault) => `fault ${fault}`))],
    [1, words('fault end')],
    [1, withGuest('fence-test --real')],
    [sandboxWeight, words('snapshot save a', 'snapshot save b')],
    [sandboxWeight, words('snapshot restore a', 'snapshot restore b')],
    [sandboxWeight, words('snapshot delete a', 'sandbox down', 'test', 'check --only standby')],
  ];
  return fc.oneof(...weighted.map(([weight, arbitrary]) => ({ weight: Math.round(10 * weight), arbitrary })));
}

/** Draws one step. An edit is usually followed by `lab up`. */
export function anyCommand(platform: Platform): fc.Arbitrary<SequenceCommand> {
  const args = anyArguments(platform);
  const edit = fc.option(anyEdit(platform.edits), { freq: 8, nil: undefined });
  const up = fc.option(fc.constant(labCommand(['up'])), { freq: 3, nil: undefined });
  const withMistake = platform.mistakes.map((pair) => ({
    weight: 1,
    arbitrary: fc
      .option(platform.kills, { freq: 3, nil: undefined })
      .map((kill) => mistakeCommand(platform, pair, kill)),
  }));
  return fc.oneof(
    ...withMistake,
    { weight: 6, arbitrary: args.map((drawn) => labCommand(drawn)) },
    { weight: 3, arbitrary: fc.tuple(edit, up).map((drawn) => editCommand(platform, ...drawn)) },
    { weight: 2, arbitrary: fc.tuple(args, platform.kills).map((drawn) => labCommand(...drawn)) },
  );
}
