import { getPrimaryGuest } from '../../../../config/lab.ts';
import { assertDefined } from '../../../../util/assert-defined.ts';
import {
  type Change,
  decodeText,
  placeholderChange,
  assignChangesToHost,
  noticeChange,
} from '../../../../model/change.ts';
import type { HostReaders, IsolatedCommandRunner } from '../../../../model/step.ts';
import { ensureGuestSetup } from '../../../../steps/guest-setup.ts';
import { joinWithAnd } from '../../../../util/text.ts';
import { planCibUpdate, getClusterProperty, parseCibValues } from '../cib.ts';
import type { LoadedResourceFile } from './source.ts';
import { addResourceEffects } from './effects.ts';
import { assertPropertiesAreRead } from './portable-properties.ts';
import { getResourceFileText } from './scan.ts';
import { assertSchemaAccepts } from './schema-errors.ts';
import { getResourceFileName } from './user-configuration.ts';
import { assertFileConstraintsResolve, type ResourceFileContext } from './context.ts';
import { isSecretFile } from '../../../../config/guest-content.ts';

/* Plans the changes that bring a copy of the CIB in line with the user's resource file. */

/** One guest's copy of the CIB. */
export interface CibCopy {
  readonly on?: string;
  readonly cib?: string;
  /** Set if the guest is not running Pacemaker. */
  readonly onDisk?: boolean;
}

/** Returns the changes that apply the desired `<configuration>` to one copy. */
export function planCopyUpdate({ lab, defaults }: ResourceFileContext, desired: string, { on, cib, onDisk }: CibCopy) {
  const secret = isSecretFile(assertDefined(lab.resources, 'cluster.resources')) || undefined;
  const changes = planCibUpdate('resources', desired, cib, { defaults, secret, onDisk });
  return on === undefined || on === lab.guests[0]?.name ? changes : assignChangesToHost(on, changes);
}

/** Returns the changes for all copies, annotated with the resources that they remove, stop or restart. */
async function planCopyUpdates(
  file: ResourceFileContext,
  readers: HostReaders,
  desired: string,
  copies: readonly CibCopy[],
): Promise<readonly Change[]> {
  const name = getResourceFileName(file.lab);
  const updates = copies.map(async (copy) => {
    const { on, cib, onDisk } = copy;
    if (cib !== undefined) assertFileConstraintsResolve(file, cib);
    const changes = planCopyUpdate(file, desired, copy);
    const [write] = changes;
    const text = getResourceFileText(file.lab);
    // A copy on disk may name a release that has since been upgraded.
    if (cib !== undefined && !onDisk) assertPropertiesAreRead(desired, cib, text, name);
    // pcs and crm validate what they write.
    if (on && write?.is === 'file' && file.source.known && text.trim() !== '')
      await assertSchemaAccepts(readers.on(on), decodeText(write.after), text, name);
    return addResourceEffects(changes, name, on && cib && !onDisk ? { node: readers.on(on), cib } : undefined);
  });
  return (await Promise.all(updates)).flat();
}

/** Marks changes that are planned without comparing the file with the cluster, so that no guarantee is given. */
export function markEffectsUnknown({ lab }: ResourceFileContext, changes: readonly Change[]): readonly Change[] {
  const unknown = `any edits to ${getResourceFileName(lab)} may stop or remove resources`;
  return changes.map((change) =>
    change.is === 'act' || change.is === 'command' ? { ...change, resources: { unknown } } : change,
  );
}

/** Lists the IDs in the most recently applied file. Returns undefined if there was none or it was empty. */
export const listPreviousIds = ({ cib = '<cib/>' }: CibCopy) =>
  getClusterProperty(parseCibValues(cib), 'lab-resources')?.match(/\S+/g) ?? undefined;

/** Returns the changes that apply the file. Commands take two passes: one to run them, one to apply the result. */
export async function planFileChanges(
  file: ResourceFileContext,
  readers: HostReaders,
  copies: readonly CibCopy[],
): Promise<readonly Change[]> {
  const loaded = await file.source.read(readers.host);
  return loaded ? planCopyUpdates(file, readers, loaded.configuration, copies) : planResourceScriptRun(file);
}

/** Returns the change that runs the file's commands. An XML file has none. */
export const planResourceScriptRun = ({ source: { commands } }: ResourceFileContext): readonly Change[] =>
  commands ? [commands.run] : [];

/** Checks whether the changes only run the file's commands, so that applying the result needs another pass. */
export const includesCommandRun = (file: ResourceFileContext, changes: readonly Change[]) =>
  planResourceScriptRun(file).some((run) => changes.includes(run));

/** Returns notices for the commands that lab does not run, and for the properties that it respells. */
export function describeAdaptations(
  { lab }: ResourceFileContext,
  { skipped, translated = [] }: LoadedResourceFile,
): readonly string[] {
  const file = getResourceFileName(lab);
  const skipping =
    `skipping these commands in ${file} ` + `because lab sets up and starts the cluster itself: ${skipped.join(', ')}`;
  const translating = `${file}: treating ${joinWithAnd(translated)}, which all supported versions of Pacemaker accept`;
  return [...(skipped.length > 0 ? [skipping] : []), ...(translated.length > 0 ? [translating] : [])];
}

/**
 * The dry-run equivalent of `planFileChanges`, for commands that have not run yet.
 * @throws RefusedError if they fail
 */
export async function previewFileChanges(
  file: ResourceFileContext,
  readers: HostReaders,
  run: IsolatedCommandRunner,
  copies: readonly CibCopy[],
) {
  const { source, lab } = file;
  if (!source.commands || copies.length === 0 || (await source.read(readers.host))) return [];
  const { name, setup } = getPrimaryGuest(lab);
  const setupChanges = setup && (await ensureGuestSetup('', setup).plan(readers));
  // The commands may need a program or an agent that the guest does not have yet.
  if (setupChanges?.length)
    return markEffectsUnknown(file, [
      placeholderChange(`apply the resulting CIB changes (known after ${name} is set up)`),
    ]);
  const loaded = await source.commands.dryRun(run);
  return [
    ...describeAdaptations(file, loaded).map(noticeChange),
    ...(await planCopyUpdates(file, readers, loaded.configuration, copies)),
  ];
}
