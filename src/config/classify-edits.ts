import { isDeepStrictEqual } from 'node:util';
import { type LabVersion, toEffectiveConfig } from './effective-config.ts';
import type { Lab } from './lab.ts';
import { type EditEffect, editRules, type LabTransition } from './schema/edit-effects.ts';

/** A difference between lab.yaml and the version that was last applied. */
export interface ConfigEdit {
  /** For example, `guests.molly.memory`. */
  readonly key: string;
  /** `512M → 1G`, `added`, `removed` or `changed`. Lists and mappings are never shown, as they may hold secrets. */
  readonly summary: string;
  readonly effect: EditEffect;
  /** Set if the edit does not block `lab up`, although existing guests ignore it. */
  readonly isOptional?: true;
  /** Set if only reverting the edit requires a rebuild. */
  readonly isOneWay?: true;
  /** The guests that the effect applies to. */
  readonly guests: readonly string[];
}

/** The names of the guests that have a disk, and of those that are running. */
export interface GuestStates {
  readonly created: readonly string[];
  readonly running: readonly string[];
  /** Whether the base image is installed. It fixes the lab-wide settings even before any guest is cloned from it. */
  readonly hasBaseImage?: boolean;
}

interface Difference {
  readonly path: readonly string[];
  readonly summary: string;
}

const entriesOf = (value: unknown) =>
  new Map<string, unknown>(typeof value === 'object' ? Object.entries(value ?? {}) : []);

function summarize(before: unknown, after: unknown): string {
  if (typeof before === 'object' || typeof after === 'object') return 'changed';
  return [before ?? 'unset', after ?? 'unset'].map(String).join(' → ');
}

/** Compares two configs at every path that matches a key pattern such as `guests.NAME.memory`. */
function findDifferences(
  pattern: readonly string[],
  before: unknown,
  after: unknown,
  path: readonly string[] = [],
): Difference[] {
  const [part, ...rest] = pattern;
  if (part === undefined) return isDeepStrictEqual(before, after) ? [] : [{ path, summary: summarize(before, after) }];
  const oldEntries = entriesOf(before);
  const newEntries = entriesOf(after);
  const descend = (name: string) => findDifferences(rest, oldEntries.get(name), newEntries.get(name), [...path, name]);
  if (part !== 'NAME') return descend(part);

  const names = [...new Set([...oldEntries.keys(), ...newEntries.keys()])];
  const isInBoth = (name: string) => oldEntries.has(name) && newEntries.has(name);
  if (rest.length > 0) return names.filter(isInBoth).flatMap(descend);
  return names
    .filter((name) => !isInBoth(name))
    .map((name) => ({ path: [...path, name], summary: newEntries.has(name) ? 'added' : 'removed' }));
}

function narrowToGuest(lab: Lab, [section, name]: readonly string[]): Lab {
  return section === 'guests' ? { ...lab, guests: lab.guests.filter((guest) => guest.name === name) } : lab;
}

/** Lists the edits between two versions of lab.yaml, with the effect that schema/edit-effects.ts declares for each. */
export function classifyEdits(applied: LabVersion, desired: LabVersion): readonly ConfigEdit[] {
  const networkNames = desired.lab.networks.map(({ name }) => name);
  const before = toEffectiveConfig(applied, networkNames);
  const after = toEffectiveConfig(desired, networkNames);
  const formatKey = (path: readonly string[]) =>
    desired.config.networks ? path.join('.') : path.join('.').replace(/^networks\.lan\./, 'network.');

  const rules = Object.entries(editRules).filter(([, { effect }]) => effect !== 'separate-lab');
  return rules.flatMap(([pattern, { effect, isOptional, exceptions }]) =>
    findDifferences(pattern.split('.'), before, after).map(({ path, summary }) => {
      const transition = { applied: narrowToGuest(applied.lab, path), desired: narrowToGuest(desired.lab, path) };
      const getEffect = (edit: LabTransition) => exceptions?.find(({ applies }) => applies(edit))?.effect ?? effect;
      const reversed = { applied: transition.desired, desired: transition.applied };
      return {
        key: formatKey(path),
        summary,
        effect: getEffect(transition),
        isOneWay: (getEffect(transition) !== 'rebuild' && getEffect(reversed) === 'rebuild') || undefined,
        isOptional,
        guests: transition.applied.guests.map(({ name }) => name),
      };
    }),
  );
}

/** Returns what must happen before an edit can be applied, or undefined if `lab up` can apply it now. */
export function findRequiredAction(
  { key, effect, isOptional, guests }: ConfigEdit,
  states: GuestStates,
): 'restart' | 'rebuild' | undefined {
  if (isOptional) return undefined;
  if (effect === 'rebuild' && states.hasBaseImage && !key.startsWith('guests.')) return 'rebuild';
  if (effect === 'rebuild' && guests.some((name) => states.created.includes(name))) return 'rebuild';
  if (effect === 'restart' && guests.some((name) => states.running.includes(name))) return 'restart';
  return undefined;
}

/** Describes an edit and its effect: `guests.molly.memory: 512M → 1G (requires a guest restart)`. */
export function describeEdit(edit: ConfigEdit, states: GuestStates): string {
  if (edit.isOptional) return `${edit.key}: ${edit.summary} (existing guests keep the old value until a rebuild)`;
  const blocked = { restart: 'requires a guest restart', rebuild: 'requires rebuilding the lab' };
  const obstacle = findRequiredAction(edit, states);
  const unblocked = edit.effect === 'in-place' ? 'applies in place' : 'applies when the guests start';
  const warning = edit.isOneWay ? '; reverting it later requires rebuilding the lab' : '';
  return `${edit.key}: ${edit.summary} (${obstacle ? blocked[obstacle] : unblocked}${warning})`;
}
