import { posix } from 'node:path';
import { isDevicePath } from '../../config/lab.ts';
import { describeChange } from '../../model/change.ts';
import { formatBytes, pluralize } from '../../util/text.ts';
import { typicalRootfsBytes } from '../../steps/images/debian-image.ts';
import {
  type DryRunPlan,
  isLabInternalPath,
  listChangedPaths,
  parseServiceCommand,
  type DisplayedChange,
} from './plan.ts';
import { wrapParagraph, wrapWithPrefix, hostColumnWidth, getPlanWidth } from './rows.ts';

/** The summary rows, in display order. `unknown` is for commands whose effect cannot be determined. */
const kinds = [
  'new',
  'uses',
  'packages',
  'starts',
  'stops',
  'restarts',
  'changed',
  'removed',
  'destroyed',
  'unknown',
] as const;

type Kind = (typeof kinds)[number];
type Effect = readonly [Kind, string];

/**
 * Classifies a change's effects on a host. Commands default to `unknown` so that the summary never overpromises.
 */
function listHostEffects(change: DisplayedChange): readonly Effect[] {
  if (change.is === 'wait' || (change.is === 'act' && change.isBarrier)) return [];
  const toEffects = (kind: Kind, subjects: readonly string[]) => subjects.map((subject) => [kind, subject] as const);
  if (change.destroys !== undefined) return [['destroyed', change.destroys.replace(/:?\n[^]*/, '')]];
  if (change.partOf) return [['new', change.partOf.path + (change.partOf.isDirectory ? '/' : '')]];
  if (change.is === 'file') return [[change.before ? 'changed' : 'new', change.path]];
  const service = change.is === 'command' ? parseServiceCommand(change.argv) : undefined;
  if (service) return toEffects(`${service.verb}s` as Kind, service.names);
  const { creates, starts, stops, installs } = change;
  if (installs) return toEffects('packages', installs);
  if (starts !== undefined) return [['starts', starts]];
  if (stops !== undefined) return [['stops', stops]];
  if (creates !== undefined) return [['before' in change && change.before !== undefined ? 'changed' : 'new', creates]];
  if (change.is === 'act') return [['unknown', change.message]];
  const [program, verb = ''] = change.argv;
  // These only refresh systemd's in-memory state.
  if (program === 'systemctl' && ['daemon-reload', 'reset-failed'].includes(verb)) return [];
  const paths = listChangedPaths(change);
  if (paths.length > 0) return toEffects(['find', 'rm', 'rmdir'].includes(program) ? 'removed' : 'changed', paths);
  return [['unknown', describeChange(change)]];
}

/**
 * Summarises paths per directory: `3 files in /guests`, or the full path of a lone file.
 * @param paths - directories must end with a slash
 */
function summariseByDirectory(paths: readonly string[]): readonly string[] {
  const files = paths.filter((path) => !path.endsWith('/'));
  const directories = [...new Set(files.map((path) => posix.dirname(path)))];
  const others = paths.filter((path) => path.endsWith('/') && !files.some((file) => file.startsWith(path)));
  const named = directories.map((directory) => {
    const inside = files.filter((path) => posix.dirname(path) === directory);
    return inside.length === 1 ? inside.join() : `${inside.length} files in ${directory}`;
  });
  return [...others, ...named];
}

function describeResourceUsage(changes: readonly DisplayedChange[], { guests, sizes }: DryRunPlan): readonly string[] {
  const commands = changes.filter((change) => change.is === 'command');
  const sum = (numbers: readonly number[]) => numbers.reduce((a, b) => a + b, 0);
  const started = guests.filter(({ name }) => commands.some(({ starts }) => starts === name));
  const memoryMiB = sum(started.map((guest) => guest.memoryMiB));
  const sparse = [...sizes].filter(([path]) => commands.some(({ partOf }) => partOf?.path === path));
  const clones = sparse.filter(([path]) => guests.some(({ disk }) => disk === path));
  const initialBytes = sum(commands.map(({ diskBytes = 0 }) => diskBytes)) + clones.length * typicalRootfsBytes;
  const growthBytes = sum(sparse.map(([, bytes]) => bytes)) - initialBytes;
  return [
    ...(memoryMiB > 0 ? [`${memoryMiB} MiB of memory`] : []),
    ...(initialBytes > 0 ? [`about ${formatBytes(initialBytes)} of disk space`] : []),
    ...(growthBytes > 0 ? [`up to ${formatBytes(growthBytes)} more as the disks fill`] : []),
  ];
}

function listResourceEffects(change: DisplayedChange): readonly Effect[] {
  const resources = ('resources' in change ? change.resources : undefined) ?? {};
  const known = (['stops', 'restarts', 'removed'] as const).flatMap((kind) =>
    (resources[kind] ?? []).map((resource): Effect => [kind, `resource ${resource}`]),
  );
  return resources.unknown === undefined ? known : [...known, ['unknown', resources.unknown]];
}

/** Classifies the effects of a change inside a guest. A new guest's files and services are not worth listing. */
function listGuestEffects(change: DisplayedChange, isNew: boolean, { disks }: DryRunPlan): readonly Effect[] {
  const argv: readonly string[] = change.is === 'command' ? change.argv : [];
  const devices = disks.filter(({ path, device }) => isDevicePath(path) && argv.includes(`/dev/${device}`));
  return [
    ...listHostEffects(change).flatMap(([kind, subject]): readonly Effect[] => {
      if (kind === 'packages') return [[kind, `${subject} (in guests)`]];
      return kind === 'destroyed' || kind === 'removed' ? [[kind, subject]] : [];
    }),
    ...devices.map(({ path }): Effect => ['changed', path]),
    ...(isNew ? [] : [['changed', `inside ${change.on}`] as const, ...listResourceEffects(change)]),
  ];
}

/** Returns the affected files, services and guests for each summary row. */
function groupEffectsByKind(changes: readonly DisplayedChange[], plan: DryRunPlan): Record<Kind, readonly string[]> {
  const names = plan.guests.map(({ name }) => name);
  const onHosts = changes.filter(({ on }) => !names.includes(on)).flatMap(listHostEffects);
  const newGuests = plan.guests.filter(({ disk }) =>
    onHosts.some(([kind, subject]) => kind === 'new' && subject === disk),
  );
  const isNew = (guest: string) => newGuests.some(({ name }) => name === guest);
  const inGuests = changes.flatMap((item) =>
    names.includes(item.on) ? listGuestEffects(item, isNew(item.on), plan) : [],
  );
  const effects = [...onHosts, ...inGuests];
  const listSubjects = (kind: Kind, among = effects) => [
    ...new Set(among.flatMap(([item, subject]) => (item === kind ? subject : []))),
  ];

  // Start, stop, start counts as a start. Stop followed by start counts as a restart.
  const listTransitions = (service: string) =>
    effects.flatMap(([kind, subject]) => (subject === service && (kind === 'starts' || kind === 'stops') ? kind : []));
  const guestList = newGuests.map(({ name, address }) => (newGuests.length > 3 ? name : `${name} (${address})`));
  const created = listSubjects('new').filter(
    (subject) => !names.includes(subject) && !isLabInternalPath(subject, plan) && !isDevicePath(subject),
  );
  const unknownCount = listSubjects('unknown', onHosts).length;
  return {
    new: [
      ...(guestList.length > 0 ? [`${pluralize(guestList.length, 'guest')}: ${guestList.join(', ')}`] : []),
      ...created.filter((subject) => !subject.startsWith('/')),
      ...summariseByDirectory(created.filter((subject) => subject.startsWith('/'))),
    ],
    uses: describeResourceUsage(changes, plan),
    packages: listSubjects('packages'),
    starts: listSubjects('starts').filter((service) => listTransitions(service)[0] === 'starts'),
    stops: listSubjects('stops').filter((service) => listTransitions(service).at(-1) === 'stops'),
    restarts: [
      ...listSubjects('restarts'),
      ...listSubjects('starts').filter(
        (item) => listTransitions(item)[0] === 'stops' && listTransitions(item).at(-1) === 'starts',
      ),
    ],
    // A block device already exists, so writing an OS image to it is a modification.
    changed: [...listSubjects('new').filter(isDevicePath), ...listSubjects('changed')],
    removed: listSubjects('removed'),
    destroyed: listSubjects('destroyed'),
    unknown: [
      ...(unknownCount > 0 ? [`${pluralize(unknownCount, 'command')} above may modify existing state`] : []),
      ...listSubjects('unknown', inGuests),
    ],
  };
}

/** Changes that are summarised under one heading, such as `On dom0`. */
export interface PlanSummarySection {
  readonly heading: string;
  readonly changes: readonly DisplayedChange[];
}

/** Summarises what a plan creates, consumes, modifies and destroys. */
export function formatPlanSummary(
  sections: readonly PlanSummarySection[],
  plan: DryRunPlan,
  isAllKnown: boolean,
): readonly string[] {
  const blocks = sections.map(({ heading, changes }) => ({ heading, subjects: groupEffectsByKind(changes, plan) }));
  const lines = blocks.flatMap(({ heading, subjects }) => {
    const rows = kinds.flatMap((kind) => {
      const text = subjects[kind].join(['new', 'uses', 'destroyed'].includes(kind) ? '; ' : ', ');
      return text === '' ? [] : wrapWithPrefix(`  ${kind}`.padEnd(hostColumnWidth), text, getPlanWidth());
    });
    return rows.length > 0 ? [`${heading}:`, ...rows] : [];
  });
  const hasNo = (...some: readonly Kind[]) =>
    blocks.every(({ subjects }) => some.every((kind) => subjects[kind].length === 0));
  const untouched = hasNo('stops', 'restarts', 'changed', 'removed', 'destroyed', 'unknown');
  const guarantees: string[] = [];
  if (hasNo('packages')) guarantees.push('No packages will be installed.');
  if (untouched) guarantees.push('Nothing will be modified, stopped or removed.');
  else if (hasNo('destroyed', 'removed', 'unknown')) guarantees.push('No data will be lost.');
  return isAllKnown && guarantees.length > 0 ? [...lines, ...wrapParagraph(guarantees.join(' '))] : lines;
}
