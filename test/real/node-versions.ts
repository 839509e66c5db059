import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';

/** The oldest supported Node version that is available on conda-forge. */
export const oldestNode = '26.1';

/**
 * Installs a Node version from conda-forge, unless it is cached.
 * @returns the prefix that contains bin/node and bin/npm
 * @throws Error if micromamba is not in PATH
 */
export async function installNode(version: string): Promise<string> {
  const prefix = join(process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'), 'lab-tests', `node-${version}`);
  if (existsSync(join(prefix, 'bin/node'))) return prefix;
  const { failed } = await execa('micromamba', ['--version'], { reject: false });
  if (failed) throw new Error(`this suite needs micromamba in PATH to install Node ${version}`);
  await execa('micromamba', ['create', '--yes', '--prefix', prefix, '--channel', 'conda-forge', `nodejs=${version}`]);
  return prefix;
}
