import { join } from 'node:path';
import type { Lab } from '../config/lab.ts';
import { getHostPaths } from '../config/paths.ts';
import { getGuestSshSettings, type SshLoginPaths } from '../drivers/guest-login.ts';
import { getDrivers } from '../drivers/index.ts';
import { linkSshDirectory, sshDirectoryPath } from '../labs/registry.ts';
import { decodeText } from '../model/change.ts';
import { NotReadyError } from '../model/errors.ts';
import { quoteSshPath } from '../model/quote.ts';
import type { LabContext } from '../labs/context.ts';
import { advise, labUp } from '../model/hint.ts';

interface SshConfig {
  readonly path: string;
  readonly text: string;
  /** The guests' names. */
  readonly guests: readonly string[];
}

/**
 * Writes a local SSH config file and login key for the guests.
 * @throws NotReadyError if the lab has no guests yet
 */
export async function writeSshConfig(context: LabContext): Promise<SshConfig> {
  const { lab, place, hosts, unreachableHosts, journal } = context;
  const host = lab.hosts.find(({ name }) => !unreachableHosts.has(name)) ?? lab.firstHost;
  const local = hosts.host('local');
  const { loginKey, knownHosts } = getHostPaths(lab);
  const [keyBytes, knownHostsBytes] = await Promise.all(
    [loginKey, knownHosts].map((path) => hosts.host(host.name).readFile(path)),
  );
  if (!keyBytes || !knownHostsBytes)
    throw new NotReadyError(lab.name, `${lab.name} has no guests yet`, advise('to create them, run: ', labUp));

  const guests = lab.guests.map(({ name }) => name);
  const inDirectory = (name: string) => join(sshDirectoryPath(journal.path), name);
  const path = inDirectory('config');
  const files = { key: inDirectory('key'), knownHosts: inDirectory('known_hosts') };
  // LAB_USER is only set under `lab test`, which has already written these files. An unprivileged user's test could
  // not write them itself: it runs in the sandbox's user namespace, where root-owned directories such as /home
  // appear to belong to an unknown user.
  const existing = process.env.LAB_USER === undefined ? undefined : decodeText(await local.readFile(path));
  if (existing !== undefined) return { path, text: existing, guests };
  const text = renderSshConfig(lab, files, await place.buildProxyCommand(host, sshDirectoryPath(journal.path)));
  await local.writeFile(files.key, keyBytes, 0o600);
  await local.writeFile(files.knownHosts, knownHostsBytes, 0o600);
  await local.writeFile(path, Buffer.from(text), 0o600);
  await linkSshDirectory(journal.path);
  return { path, text, guests };
}

/**
 * Renders an ssh_config(5) file for the lab's guests.
 * @param proxy - the ProxyCommand, if one is needed
 */
export function renderSshConfig(lab: Lab, { key, knownHosts }: SshLoginPaths, proxy?: string): string {
  const files = { key: quoteSshPath(key), knownHosts: quoteSshPath(knownHosts) };
  // Without keepalives, a connection to a fenced or destroyed guest hangs forever, and Ansible keeps reusing it.
  const keepalive = { ServerAliveInterval: 15, ServerAliveCountMax: 8 };
  const proxied = proxy !== undefined && { ProxyCommand: proxy };
  // This file may be included from a ~/.ssh/config that enables agent and X11 forwarding for all hosts, which would
  // expose both to software on the guests.
  const noForwarding = { ForwardAgent: 'no', ForwardX11: 'no' };
  const login = { ...getGuestSshSettings(lab, files), ...getDrivers(lab).system.localSshSettings };
  const settings = { User: 'root', ...keepalive, ...noForwarding, ...login, ...proxied };
  return [
    `# The guests of ${lab.name}, written by \`lab ssh-config\``,
    ...lab.guests.flatMap(({ name, address }) => [`Host ${name}`, `  HostName ${address}`]),
    `Host ${lab.guests.map(({ name }) => name).join(' ')}`,
    ...Object.entries(settings).map(([name, value]) => `  ${name} ${value}`),
    '',
  ].join('\n');
}
