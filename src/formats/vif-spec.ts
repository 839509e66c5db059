import { badInput } from '../model/errors.ts';

export interface Vif {
  readonly mac?: string;
  readonly bridge?: string;
}

/**
 * Reads one string of a `vif = [ … ]`, such as `mac=00:16:3e:00:cf:fe,bridge=xenbr0`.
 * An empty string is a card with default values.
 * @param where the option that contains the string, for messages
 * @throws BadInput if a part is not KEY=VALUE
 */
export function readVif(text: string, where: string): Vif {
  const parts = text.split(',').flatMap((part) => part.trim() || []);
  // Splits only at the first `=`. Because of the group, the result contains the value.
  const pairs = parts.map((part) => part.split(/\s*=\s*(.*)/s));
  const wrong = pairs.find(([, value]) => value === undefined);
  if (!wrong) return Object.fromEntries(pairs.map(([key = '', value = '']) => [key, value]));
  const message = `vif \`${text}\`: \`${wrong.join('')}\` is not KEY=VALUE`;
  throw badInput(where, message, 'e.g. mac=00:16:3e:00:cf:fe,bridge=xenbr0');
}

export const writeVif = ({ mac, bridge }: { readonly mac: string; readonly bridge: string }): string =>
  `mac=${mac},bridge=${bridge}`;
