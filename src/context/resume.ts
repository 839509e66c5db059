import { quoteWord } from '../hosts/quote.ts';
import type { Session } from './session.ts';

/** Writes values as options: `--file trixie.yaml --host local`. Leaves out those that are undefined. */
export const asOptions = (values: Readonly<Record<string, string | number | undefined>>): readonly string[] =>
  Object.entries(values).flatMap(([name, value]) => (value === undefined ? [] : [`--${name}`, String(value)]));

/** Adds the options that choose the same lab again to a command. */
export function resumeCommand(command: string, { file, name, host, hypervisor, hosts, cookbook }: Session): string {
  const options = cookbook ? ['--cookbook'] : asOptions({ file, name, host, hypervisor, hosts });
  return [command, ...options.map(quoteWord)].join(' ');
}
