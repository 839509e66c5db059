import { quoteArgv } from '../../model/quote.ts';
import type { CommandResult } from '../../model/host.ts';

/** Adds the default unit type if there is none: `web` becomes `web.service`. */
export const toFullUnitName = (unit: string): string =>
  /\.(service|socket|mount|timer|path|target)$/.test(unit) ? unit : `${unit}.service`;

/** Returns the command that produces the input for `parseUnitProperties`. */
export const showUnitArgv = (unit: string) =>
  [
    'systemctl',
    'show',
    '--property',
    'ActiveState,UnitFileState,WantedBy,RequiredBy,TriggeredBy,NRestarts',
    unit,
  ] as const;

export const showUnitScript = (unit: string): string => quoteArgv(showUnitArgv(unit));

/** Parses `systemctl show` output (org.freedesktop.systemd1(5)). `state` is empty if systemd did not respond. */
export function parseUnitProperties({ stdout }: Pick<CommandResult, 'stdout'>) {
  const value = (name: string) => new RegExp(`^${name}=(.*)$`, 'm').exec(stdout)?.[1] ?? '';
  const state = value('ActiveState');
  return {
    state,
    isOff: state === 'inactive' || state === 'failed',
    isEnabled: value('UnitFileState') === 'enabled',
    /** The number of automatic restarts. */
    restarts: Number(value('NRestarts')),
    /** The loaded units that depend on it or trigger it. They start it only if they run themselves. */
    dependents: ['WantedBy', 'RequiredBy', 'TriggeredBy'].flatMap((name) => value(name).match(/\S+/g) ?? []),
  };
}
