import { invalidInput } from '../model/errors.ts';

/** The Xen NIC settings that libvirt XML also supports. An empty value removes a setting. */
export interface Vif {
  readonly mac?: string;
  readonly bridge?: string;
  readonly model?: string;
  /** The interface name on the host. */
  readonly vifname?: string;
  readonly script?: string;
}

/** All valid vif keys (xl-network-configuration(5)). `accel` is specific to xm. */
const vifKeys = 'mac bridge model vifname script ip type gatewaydev backend rate devid mtu vlan accel'.split(' ');

/** The settings that take no value. Each replaces the other. */
const vifFlags = ['trusted', 'untrusted'];

/** Matches one `KEY=VALUE` item of a comma-separated list. Groups: everything before the value, key, value. */
const PAIR = /^(\s*([\w-]+)\s*=\s*)(.*)$/s;

/** Splits an item into its key, everything before the value, and the value. A flag is its own key and value. */
function parseItem(item: string) {
  const [, before = '', key, value = ''] = PAIR.exec(item) ?? [];
  if (key !== undefined) return { key, before, value };
  return vifFlags.includes(item.trim()) ? { key: item.trim(), before, value: item.trim() } : undefined;
}

/** Parses an entry of `vif = [ … ]` or `vfb = [ … ]`, such as `mac=00:16:3e:00:cf:fe,bridge=xenbr0`. */
export function parseKeyValueList(text: string): Readonly<Record<string, string>> {
  const items = text.split(',').flatMap((item) => parseItem(item) ?? []);
  return Object.fromEntries(items.map(({ key, value }) => [key, value.trim()]));
}

/** Sets values in a `KEY=VALUE,…` string, preserving the other items. An empty value removes its key. */
export function updateKeyValueList(text: string, values: Readonly<Record<string, string | undefined>>): string {
  const setsFlag = vifFlags.some((flag) => values[flag]);
  const kept = (text === '' ? [] : text.split(',')).flatMap((item) => {
    const { key = '', before = '', value: old } = parseItem(item) ?? {};
    const value = Object.hasOwn(values, key) ? values[key] : undefined;
    if (setsFlag && vifFlags.includes(key) && !value) return [];
    if (value === undefined || value === old) return item;
    return value === '' ? [] : before + value;
  });
  const existing = parseKeyValueList(text);
  const added = Object.entries(values).filter(([key, value]) => value && !Object.hasOwn(existing, key));
  return [...kept, ...added.map(([key, value = '']) => (vifFlags.includes(key) ? key : `${key}=${value}`))].join(',');
}

/**
 * Parses and validates the value of `--vif`. An empty string changes nothing.
 * @param option - the option name to show in messages
 * @throws InvalidInputError if an item is neither KEY=VALUE nor a flag, or has an unknown key
 */
export function parseVifOption(text: string, option: string): Readonly<Record<string, string>> {
  const malformed = text.split(',').find((part) => part.trim() !== '' && !parseItem(part));
  const example = 'e.g. mac=00:16:3e:00:cf:fe,bridge=xenbr0';
  if (malformed !== undefined)
    throw invalidInput(option, `vif \`${text}\`: \`${malformed.trim()}\` is not a KEY=VALUE pair`, example);
  const keys = text.split(',').flatMap((item) => PAIR.exec(item)?.[2] ?? []);
  const unknown = keys.find((key) => !vifKeys.includes(key));
  if (unknown !== undefined)
    throw invalidInput(
      option,
      `unknown vif key "${unknown}"; valid keys: ${vifKeys.join(', ')}`,
      `these flags take no value: ${vifFlags.join(', ')}`,
    );
  const values = parseKeyValueList(text);
  if (vifFlags.every((flag) => values[flag]))
    throw invalidInput(option, `vif \`${text}\`: specify either ${vifFlags.join(' or ')}`);
  return values;
}

export const renderVifSpec = ({ mac, bridge }: { readonly mac: string; readonly bridge: string }): string =>
  `mac=${mac},bridge=${bridge}`;
