import { normalizeUuid, replaceDomainName } from './domain-copy.ts';
import type { DomainSetting } from './domain-settings.ts';

/* Judges a setting by its form, so that lab need not know the setting to see that it is exclusive. */

/** Something that only one domain may use, such as `the path` `/state/web-tpm`. */
export interface ExclusiveResource {
  readonly label: string;
  readonly value: string;
}

/** What identifies the original domain. `uuid` is normalised. Either may be empty. */
export interface OriginalIdentity {
  readonly name: string;
  readonly uuid: string;
}

const uuidPattern = /\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}\b/i;
const macPattern = /(?<![\da-f]:)\b[\da-f]{2}(?::[\da-f]{2}){5}\b(?!:)/i;

/** Matches an absolute path, alone or after a prefix such as `tap:aio:`, but not the path of a URL. */
const absolutePathPattern = /(?:^|[\s=:]|\bfile:\/\/)(\/[^/].*)/s;

/** Devices that hold no state, and the pseudo-terminals that the XML of a running domain mentions. */
const harmlessDevices = /^\/dev\/(null|zero|u?random|stdout|stderr|pts\/\d+)$/;

/** Returns the path in a setting, if it has one. A relative path is recognised by its prefix or the setting's name. */
function findPath({ name, value }: DomainSetting): string | undefined {
  const isNamedPath = /(path|file|filename|dir|socket)$/i.test(name) && /[./]/.test(value);
  const match = absolutePathPattern.exec(value) ?? /\b(?:file|unix|pipe):(.+)/.exec(value);
  const path = match?.[1] ?? (isNamedPath ? value : undefined);
  return path === undefined || harmlessDevices.test(path) ? undefined : path;
}

const firstVncPort = 5900;

/** Returns the host port that a setting occupies, if any. */
function findPort({ name, value, ports }: DomainSetting): string | undefined {
  if (ports === 'elsewhere') return undefined;
  const display = /^vnc(listen)?$/.test(name) ? /:(\d+)$/.exec(value)?.[1] : undefined;
  if (display !== undefined) return String(firstVncPort + Number(display));
  // Single digits number the ports of a virtual device.
  if (/(port|service|websocket)$/i.test(name) && /^[1-9]\d+$/.test(value)) return value;
  // QEMU's syntax: `udp:HOST:PORT@:LOCAL_PORT`, `tcp:HOST:PORT,server` and `hostfwd=tcp::PORT-:22`.
  if (/^(mon:)?udp:.*@/.test(value)) return /:([1-9]\d*)$/.exec(value)?.[1];
  const listens = ports === 'listening' || /^(hostfwd|gdb|incoming|localaddr)$|listen|bind/i.test(name);
  return listens ? /:([1-9]\d+)(?:-|$)/.exec(value)?.[1] : undefined;
}

/** Settings whose value identifies a machine or a device, whatever its form. */
const identityNames = /(^|[_-])(serial(_number)?|asset(_tag)?|ww[pn]?n|[ug]uid|iqn|cid|hostname|ip|ipaddr(ess)?)$/i;

/** Settings whose value is a keyword, which a domain's name may match by chance: `xen`, `qemu`, `default`. */
const keywordNames = /^(type|model|mode|bus|driver|machine|arch|builder|device|vendor|vga|on_\w+|\w*version)$/;

/** Returns the exclusive resource that a setting appears to name, if any. */
export function classifySetting(setting: DomainSetting, original: OriginalIdentity): ExclusiveResource | undefined {
  const { name, value, isShareable } = setting;
  // Even an application's metadata or a kernel argument must not identify the clone as the original.
  const hasOwnUuid = original.uuid.length === 32 && normalizeUuid(value).includes(original.uuid);
  const uuid = uuidPattern.exec(value)?.[0].toLowerCase();
  if (hasOwnUuid && !value.startsWith('/')) return { label: 'the UUID', value: uuid ?? original.uuid };
  if (isShareable) return undefined;
  const hasOwnName =
    !keywordNames.test(name) && replaceDomainName(value, { old: original.name, name: '' }) !== undefined;
  const candidates = [
    ['the path', findPath(setting)],
    ['the port', findPort(setting)],
    ['the UUID', uuid],
    ['the MAC address', macPattern.exec(value)?.[0].toLowerCase()],
    ['the identifier', identityNames.test(name) ? value : undefined],
    ['the name', hasOwnName ? value : undefined],
  ] as const;
  return candidates.flatMap(([label, found]) => (found ? { label, value: found } : []))[0];
}
