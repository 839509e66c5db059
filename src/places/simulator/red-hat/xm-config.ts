import { randomBytes, randomUUID } from 'node:crypto';
import type { XmDevices } from '../state.ts';

export interface XmConfig extends XmDevices {
  readonly name: string;
  readonly memory: number;
  readonly vcpus: number;
  readonly bootloader: string;
  /** The same settings in libvirt XML, which is what the rest of the simulator reads. */
  readonly xml: string;
}

/**
 * Parses an xm domain config file. The format is Python, but only string, number and list assignments are
 * supported.
 * @returns xm's error message if the file is invalid
 */
export function parseXmConfig(text: string, defaultName: string): XmConfig | string {
  const values = parseAssignments(text);
  if (typeof values === 'string') return values;
  const getValue = (key: string, defaultValue: string) => values.get(key)?.[0] ?? defaultValue;
  const name = getValue('name', defaultName);
  const disks: XmDevices['disks'][number][] = [];
  for (const disk of values.get('disk') ?? []) {
    const [uname = '', dev = '', mode = '', ...extra] = disk.split(',');
    if (dev === '' || mode === '' || extra.length > 1) return `Error: Invalid disk specifier: ${disk}`;
    if (!/^(r|w!?|r!)$/.test(mode)) return `Error: Invalid mode: ${mode}`;
    disks.push({
      uname,
      path: uname.replace(/^(tap:aio|tap:[a-z0-9]+|file|phy):/, ''),
      dev: dev.replace(/:disk$/, ''),
      mode,
    });
  }
  const nics = (values.get('vif') ?? []).map((vif) => {
    const getOption = (key: string) => new RegExp(`(?:^|,)\\s*${key}=([^,]*)`).exec(vif)?.[1];
    const random = randomBytes(3).toString('hex').match(/../g)?.join(':') ?? '';
    return { mac: (getOption('mac') ?? `00:16:3e:${random}`).toLowerCase(), bridge: getOption('bridge') ?? 'xenbr0' };
  });
  const config = {
    name,
    memory: Number(getValue('memory', '128')),
    vcpus: Number(getValue('vcpus', '1')),
    bootloader: getValue('bootloader', ''),
  };
  return {
    ...config,
    disks,
    nics,
    xml: renderXenDomainXml({ ...config, uuid: getValue('uuid', randomUUID()) }, disks, nics),
  };
}

export function renderXenDomainXml(
  {
    name,
    uuid,
    memory,
    vcpus,
    bootloader,
  }: { name: string; uuid: string; memory: number; vcpus: number; bootloader: string },
  disks: readonly { path: string; dev: string }[],
  nics: XmDevices['nics'],
): string {
  const devices = [
    ...disks.map(({ path, dev }) => `<disk><source file='${path}'/><target dev='${dev}'/></disk>`),
    ...nics.map(({ mac, bridge }) => `<interface><mac address='${mac}'/><source bridge='${bridge}'/></interface>`),
  ];
  return (
    `<domain type='xen'><name>${name}</name><uuid>${uuid}</uuid><memory unit='MiB'>${memory}</memory>` +
    `<vcpu>${vcpus}</vcpu><bootloader>${bootloader}</bootloader><devices>${devices.join('')}</devices></domain>`
  );
}

const tokenPattern = /\s+|#[^\n]*|\\\n|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|[A-Za-z_]\w*|\d+|[[\],=]|./gy;

/** Parses the assignments in a domain config file. If a key is repeated, the last value wins. */
function parseAssignments(text: string): ReadonlyMap<string, readonly string[]> | string {
  const found = new Map<string, readonly string[]>();
  const words = (text.match(tokenPattern) ?? []).filter(
    (word) => word.trim() !== '' && !word.startsWith('#') && word !== '\\\n',
  );
  const syntaxError = (word = '') => `Error: invalid syntax near ${word} (only plain assignments are simulated)`;
  const parseLiteral = (word: string | undefined) => {
    if (word === undefined || !/^["'\d]/.test(word)) return undefined;
    return /^["']/.test(word) ? word.slice(1, -1) : word;
  };
  for (let position = 0; position < words.length;) {
    const [key = '', equals, first] = words.slice(position, position + 3);
    if (!/^[A-Za-z_]\w*$/.test(key) || equals !== '=') return syntaxError(key);
    position += 3;
    if (first !== '[') {
      const value = parseLiteral(first);
      if (value === undefined) return syntaxError(first);
      found.set(key, [value]);
      continue;
    }
    const list: string[] = [];
    for (; words[position] !== ']'; position++) {
      if (position >= words.length) return 'Error: unexpected EOF while parsing';
      if (words[position] === ',') continue;
      const value = parseLiteral(words[position]);
      if (value === undefined) return syntaxError(words[position]);
      list.push(value);
    }
    position++;
    found.set(key, list);
  }
  return found;
}
