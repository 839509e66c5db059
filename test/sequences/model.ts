import type { StepRecord } from '../../src/index.ts';
import type { LabConfig } from '../rules/lab-files.ts';

/** A file that must exist in a guest, as `GUEST:NAME`. */
type Marker = `${string}:${string}`;

/** What a sequence knows about its lab. It predicts no outcome, only what must survive. */
export interface LabModel {
  /** The contents of lab.yaml. */
  config: LabConfig;
  /** The last lab.yaml that `lab up` applied completely. */
  applied: LabConfig;
  /** False after a fault or a kill, when the lab may change by itself, until `lab up` succeeds. */
  isSettled: boolean;
  /** Whether the lab or lab.yaml may have changed since the invariants were last checked. */
  hasChanged: boolean;
  markers: readonly Marker[];
  markerCount: number;
  /** The markers in each snapshot. */
  readonly snapshots: Map<string, readonly Marker[]>;
}

export const createModel = (config: LabConfig): LabModel => ({
  config,
  applied: config,
  isSettled: true,
  hasChanged: false,
  markers: [],
  markerCount: 0,
  snapshots: new Map(),
});

/** `refused` means that nothing was changed. A command that failed or was killed is `unfinished`. */
export type Outcome = 'succeeded' | 'refused' | 'unfinished';

export const isFullUp = (args: readonly string[]): boolean =>
  args[0] === 'up' && !args.includes('--only') && !args.includes('--without');

export const listGuests = ({ guests }: LabConfig): readonly string[] =>
  Object.entries(guests as object).flatMap(([name, guest]) => (guest ? name : []));

export const listNodes = (config: LabConfig): readonly string[] =>
  listGuests(config).filter((name) => (config.guests as Record<string, LabConfig>)[name]?.cluster !== false);

/** Drops the markers of the guests that `lab up --yes` is about to remove or replace, according to its dry run. */
export function approveDestructiveChanges(model: LabModel, plan: readonly StepRecord[]): void {
  const destroyed = plan.flatMap(({ changes }) => changes.flatMap(({ destroys }) => destroys ?? [])).join('\n');
  const survivors = listGuests(model.config).filter((guest) => !destroyed.includes(guest));
  model.markers = model.markers.filter((marker) => survivors.some((guest) => marker.startsWith(`${guest}:`)));
}

/** Updates the model after a command. If it is unknown whether a command took effect, either result is accepted. */
export function recordCommand(model: LabModel, args: readonly string[], outcome: Outcome): void {
  if (outcome === 'refused') return;
  model.hasChanged = true;
  const [command, action, name = ''] = args;
  const hasSucceeded = outcome === 'succeeded';
  const keepCommon = (markers = model.markers) => markers.filter((marker) => model.markers.includes(marker));
  if (!hasSucceeded || command === 'fault' || args.includes('--without')) model.isSettled = false;
  if (hasSucceeded && isFullUp(args)) Object.assign(model, { applied: model.config, isSettled: true });
  // With --yes, `lab test` may discard any change since `lab up`.
  if (command === 'destroy' || command === 'test') model.markers = [];
  if (command === 'destroy') model.snapshots.clear();
  if (command !== 'snapshot') return;
  const saved = model.snapshots.get(name);
  if (action === 'save') model.snapshots.set(name, keepCommon(saved));
  if (action === 'delete' && hasSucceeded) model.snapshots.delete(name);
  if (action === 'restore') model.markers = hasSucceeded ? (saved ?? []) : keepCommon(saved ?? []);
}
