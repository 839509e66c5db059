import { existsSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { xenCapabilitiesPath, parseDom0State, xenFeaturesPath } from '../facts/dom0.ts';
import { type SshLogin, getSharedConnectionName } from '../hosts/ssh.ts';
import type { Lab } from '../config/lab.ts';
import { libvirtUrlPattern, sshUrlPattern, HOST_OPTION_VALUES_TEXT } from '../config/schema/values.ts';
import { invalidInput, type InvalidInputError } from '../model/errors.ts';

/** A parsed `--host` value. `local` means that this machine is a Xen dom0. */
export type HostLocation =
  | { readonly is: 'local' }
  | { readonly is: 'sandbox' }
  /** A remote server. A Xen dom0 is used directly; any other server runs a sandbox. */
  | { readonly is: 'ssh'; readonly destination: string; readonly port?: number }
  /** The user's libvirt daemon, which is local if there is no destination. */
  | { readonly is: 'libvirt'; readonly destination?: string; readonly port?: number }
  /** `SCHEME:DIR`: a place that keeps everything in a local directory. */
  | { readonly is: 'directory'; readonly scheme: string; readonly directory: string };

/**
 * Parses a `--host` value. The default, `local`, means this machine if it is a Xen dom0 and a local sandbox
 * otherwise.
 * @param file - the value's source, for error messages
 * @throws InvalidInputError
 */
export function parseHostLocation(text: string | undefined, file: string): HostLocation {
  if (text === 'sandbox') return { is: text };
  if (text === undefined || text === 'local') return { is: isDom0() ? 'local' : 'sandbox' };
  const [, scheme, directory] = /^(?!(?:ssh|qemu|local|libvirt|sandbox):)([a-z]+):(.+)$/.exec(text) ?? [];
  if (scheme && directory) return { is: 'directory', scheme, directory: resolve(directory) };
  if (text === 'qemu:///system') return { is: 'libvirt' };
  const [, name, digits] = sshUrlPattern.exec(text) ?? libvirtUrlPattern.exec(text) ?? [];
  const port = digits === undefined ? undefined : Number(digits);
  // ssh(1) expects IPv6 addresses without brackets.
  if (name !== undefined && (port === undefined || (port >= 1 && port <= 65_535)))
    return { is: text.startsWith('ssh:') ? 'ssh' : 'libvirt', destination: name.replace(/[[\]]/g, ''), port };
  throw createInvalidHostError(text, file);
}

export const createInvalidHostError = (text: string, file: string): InvalidInputError =>
  invalidInput(file, `invalid host "${text}": specify ${HOST_OPTION_VALUES_TEXT}`);

/** Returns the SSH login for a location, or undefined if it is local. */
export function getSshLogin(location: HostLocation): SshLogin | undefined {
  if (!('destination' in location) || location.destination === undefined) return undefined;
  return { destination: location.destination, port: location.port };
}

/** Formats a location as a `--host` value. */
export function formatHostLocation(location: HostLocation): string {
  if (location.is === 'directory') return `${location.scheme}:${location.directory}`;
  const login = getSshLogin(location);
  if (!login) return location.is === 'local' || location.is === 'sandbox' ? location.is : 'qemu:///system';
  // Bracket IPv6 addresses: `root@[::1]`.
  const name = login.destination.replace(/[^@]*:[^@]*$/, '[$&]');
  const host = login.port === undefined ? name : `${name}:${login.port}`;
  return location.is === 'ssh' ? `ssh://${host}` : `qemu+ssh://${host}/system`;
}

/** Formats the distinct locations of a lab's hosts: `ssh://root@ayanami, ssh://root@rei`. */
export function formatLabLocation({ hosts }: Pick<Lab, 'hosts'>): string {
  return [...new Set(hosts.map(({ at, name }) => formatHostLocation(parseHostLocation(at, name))))].join(', ');
}

function isDom0(): boolean {
  const readIfExists = (path: string) => (existsSync(path) ? readFileSync(path, 'utf8') : undefined);
  return parseDom0State(readIfExists(xenCapabilitiesPath), readIfExists(xenFeaturesPath)) !== 'no dom0';
}

/** Lists the names of the shared SSH connections to a lab's hosts. */
export const listSharedConnectionNames = ({ hosts }: Lab): readonly string[] =>
  hosts.flatMap(({ at, name }) => getSshLogin(parseHostLocation(at, name)) ?? []).map(getSharedConnectionName);
