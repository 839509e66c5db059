import { readFileSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { registerEnvironmentSecrets, registerSecret, registerTextSecrets } from '../model/secrets.ts';
import type { LabConfig } from './schema/index.ts';

/* Registers the secrets in a project, so that they are redacted even where a program prints them bare. */

/** Larger files are data or programs rather than settings. */
const maxScannedBytes = 64 * 1024;

/** Reads a small regular file. Whatever uses the file reports why it cannot be read. */
function tryReadSmallFile(path: string): { readonly text: string; readonly mode: number } | undefined {
  try {
    const stat = statSync(path);
    if (!stat.isFile() || stat.size === 0 || stat.size > maxScannedBytes) return undefined;
    return { text: readFileSync(path, 'utf8'), mode: stat.mode };
  } catch {
    return undefined;
  }
}

/**
 * Registers the secrets in a script or configuration file. A private file that has only one word is itself a secret.
 * @param guestMode - the file's mode in the guests, if lab.yaml sets one
 */
export function registerFileSecrets(path: string, guestMode = 0o644): void {
  const { text = '', mode = 0 } = tryReadSmallFile(path) ?? {};
  registerTextSecrets(text);
  const isPrivate = (mode & guestMode & 0o004) === 0;
  if (isPrivate && /^\S+\s*$/.test(text)) registerSecret(text);
}

function registerSecretsInValues(value: unknown): void {
  if (typeof value === 'string') registerTextSecrets(value);
  else if (typeof value === 'object' && value !== null) Object.values(value).forEach(registerSecretsInValues);
}

/** Registers the secrets in lab.yaml's commands and URLs, in the files that it lists, and in the environment. */
export function registerLabSecrets(config: LabConfig, labFile: string): void {
  const { setup, guests, cluster, fencing, clients } = config;
  registerSecretsInValues(config);
  registerEnvironmentSecrets(process.env);
  const toAbsolute = (path: string) => resolve(dirname(labFile), path);
  for (const { files } of [setup, ...Object.values(guests).map((guest) => guest.setup)])
    for (const { from, mode } of files) registerFileSecrets(toAbsolute(from), mode);
  for (const program of [cluster.health, fencing.agent, clients?.read, clients?.write])
    if (program !== undefined) registerFileSecrets(toAbsolute(program));
}
