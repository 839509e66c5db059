import { posix } from 'node:path';
import { sayChange } from '../../model/change.ts';
import { inUnits, counted } from '../../model/text.ts';
import { type DryRun, isLabsOwn, pathsOf, serviceIn, type ShownAs } from './plan.ts';
import { flowed, hostWidth, screenWidth } from './rows.ts';

/** The rows of the sum, in their order. `unsure`: commands whose effect lab cannot tell. */
const kinds = [
  'new',
  'takes',
  'packages',
  'starts',
  'stops',
  'restarts',
  'changed',
  'removed',
  'lost',
  'unsure',
] as const;

type Kind = (typeof kinds)[number];
type Effect = readonly [Kind, string];

/** What a change does to a host. A command is `unsure` unless lab knows better, so the sum never promises too much. */
function effectsOf(change: ShownAs): readonly Effect[] {
  if (change.is === 'wait') return [];
  const all = (kind: Kind, things: readonly string[]) => things.map((thing) => [kind, thing] as const);
  if (change.destroys !== undefined) return [['lost', change.destroys.replace(/:?\n[^]*/, '')]];
  if (change.partOf) return [['new', change.partOf.path + (change.partOf.isDirectory ? '/' : '')]];
  if (change.is === 'file') return [[change.before ? 'changed' : 'new', change.path]];
  const service = change.is === 'command' ? serviceIn(change.argv) : undefined;
  if (service) return all(`${service.verb}s` as Kind, service.names);
  const { makes, starts, stops, installs } = change;
  if (installs) return all('packages', installs);
  if (starts !== undefined) return [['starts', starts]];
  if (stops !== undefined) return [['stops', stops]];
  if (makes !== undefined) return [['new', makes]];
  if (change.is === 'act') return [['unsure', change.says]];
  const [program, verb = ''] = change.argv;
  // These only bring systemd's memory up to date.
  if (program === 'systemctl' && ['daemon-reload', 'reset-failed'].includes(verb)) return [];
  const paths = pathsOf(change);
  if (paths.length > 0) return all(program.startsWith('rm') ? 'removed' : 'changed', paths);
  return [['unsure', sayChange(change)]];
}

/** `3 files in /guests`, or the path of a single file. @param paths a directory ends with a slash */
function byDirectory(paths: readonly string[]): readonly string[] {
  const files = paths.filter((path) => !path.endsWith('/'));
  const directories = [...new Set(files.map((path) => posix.dirname(path)))];
  const others = paths.filter((path) => path.endsWith('/') && !files.some((file) => file.startsWith(path)));
  const named = directories.map((directory) => {
    const inside = files.filter((path) => posix.dirname(path) === directory);
    return inside.length === 1 ? inside.join() : `${inside.length} files in ${directory}`;
  });
  return [...others, ...named];
}

function takenBy(changes: readonly ShownAs[], { guests }: DryRun): readonly string[] {
  const commands = changes.filter((change) => change.is === 'command');
  const sum = (numbers: readonly number[]) => numbers.reduce((a, b) => a + b, 0);
  const started = guests.filter(({ name }) => commands.some(({ starts }) => starts === name));
  const memoryMiB = sum(started.map((guest) => guest.memoryMiB));
  const atFirst = sum(commands.map(({ room }) => room?.atFirst ?? 0));
  const later = sum(commands.map(({ room }) => room?.later ?? 0));
  return [
    ...(memoryMiB > 0 ? [`${memoryMiB} MiB of memory`] : []),
    ...(atFirst > 0 ? [`about ${inUnits(atFirst)} of disk`] : []),
    ...(later > 0 ? [`up to ${inUnits(later)} more later`] : []),
  ];
}

/** The things of each kind that some changes concern. */
function thingsOf(changes: readonly ShownAs[], plan: DryRun): Record<Kind, readonly string[]> {
  const names = plan.guests.map(({ name }) => name);
  const onHosts = changes.filter(({ on }) => !names.includes(on)).flatMap(effectsOf);
  const made = onHosts.flatMap(([kind, thing]) => (kind === 'new' ? thing : []));
  const newGuests = plan.guests.filter(({ disk }) => made.some((thing) => thing.endsWith(disk)));
  const inGuests = changes
    .filter(({ on }) => names.includes(on))
    .flatMap((change): readonly Effect[] => {
      const grave = effectsOf(change).filter(([kind]) => kind === 'lost' || kind === 'packages');
      const told = grave.map(([kind, thing]): Effect => [kind, kind === 'lost' ? thing : `${thing} (in guests)`]);
      return newGuests.some(({ name }) => name === change.on) ? told : [...told, ['changed', `inside ${change.on}`]];
    });
  const effects = [...onHosts, ...inGuests];
  const of = (kind: Kind) => [...new Set(effects.flatMap(([one, thing]) => (one === kind ? thing : [])))];
  const things = Object.fromEntries(kinds.map((kind) => [kind, of(kind)])) as Record<Kind, string[]>;

  // A service that the plan starts, stops and starts again has only started. One that it stops first is restarted.
  const turns = (service: string) =>
    effects.filter(([kind, thing]) => thing === service && /^st/.test(kind)).map(([kind]) => kind);
  const goes = (from: Kind, to: Kind) => (service: string) =>
    turns(service)[0] === from && turns(service).at(-1) === to;
  const guestList = newGuests.map(({ name, address }) => (newGuests.length > 3 ? name : `${name} (${address})`));
  const fresh = things.new.filter((thing) => !names.includes(thing) && !isLabsOwn(thing, plan));
  return {
    ...things,
    new: [
      ...(guestList.length > 0 ? [`${counted(guestList.length, 'guest')}: ${guestList.join(', ')}`] : []),
      ...fresh.filter((thing) => !thing.startsWith('/')),
      ...byDirectory(fresh.filter((thing) => thing.startsWith('/'))),
    ],
    takes: takenBy(changes, plan),
    starts: things.starts.filter((service) => turns(service)[0] === 'starts'),
    stops: things.stops.filter((service) => turns(service).at(-1) === 'stops'),
    restarts: [...things.restarts, ...things.stops.filter(goes('stops', 'starts'))],
    unsure:
      things.unsure.length > 0 ? [`${counted(things.unsure.length, 'command')} above may change what exists`] : [],
  };
}

/** Changes that share a heading: `On dom0`. */
export interface Block {
  readonly heading: string;
  readonly changes: readonly ShownAs[];
}

/** The last lines of a dry run: what is new, what it takes, and what is changed or lost. */
export function sumOf(given: readonly Block[], plan: DryRun, isAllKnown: boolean): readonly string[] {
  const blocks = given.map(({ heading, changes }) => ({ heading, things: thingsOf(changes, plan) }));
  const lines = blocks.flatMap(({ heading, things }) => {
    const rows = kinds.flatMap((kind) => {
      const text = things[kind].join(['new', 'takes', 'lost'].includes(kind) ? '; ' : ', ');
      return text === '' ? [] : flowed(`  ${kind}`.padEnd(hostWidth), text, screenWidth);
    });
    return rows.length > 0 ? [`${heading}:`, ...rows] : [];
  });
  const hasNo = (...some: readonly Kind[]) =>
    blocks.every(({ things }) => some.every((kind) => things[kind].length === 0));
  const untouched = hasNo('stops', 'restarts', 'changed', 'removed', 'lost', 'unsure');
  const promises = [
    ...(hasNo('packages') ? ['No package is installed.'] : []),
    ...(untouched
      ? ['Nothing that exists is changed, stopped or removed.']
      : hasNo('lost', 'removed')
        ? ['Nothing is lost.']
        : []),
  ];
  return isAllKnown && promises.length > 0 ? [...lines, promises.join(' ')] : lines;
}
