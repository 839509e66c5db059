import { createRequire } from 'node:module';
import { basename } from 'node:path';
import { quoteShellWord } from '../model/quote.ts';
import { getLabStateDirectory } from './user-directories.ts';

/** Returns the path of the bundled lab.yaml that `--cookbook` selects. */
export const getCookbookFile = (): string => createRequire(import.meta.url).resolve('#cookbook');

/** Whether a lab's project directory is the one with the cookbook's lab.yaml, in any installation of lab. */
export const isCookbookDirectory = (directory: string | undefined): boolean => basename(directory ?? '') === 'examples';

/** Returns the simulated dom0's directory. Lab names cannot contain a dot, so it cannot collide with a lab's. */
export const getCookbookDirectory = (env?: NodeJS.ProcessEnv): string =>
  getLabStateDirectory('cookbook.simulated', env);

/** Returns the simulated host that `--cookbook` uses without `--host`. */
export const getCookbookHost = (env?: NodeJS.ProcessEnv): string => `simulated:${getCookbookDirectory(env)}`;

/** The settings that describe the simulated dom0. On a real one, lab detects the hostname and proposes a subnet. */
const simulatedDom0Settings = [', node: ayanami', ', subnet: 10.20.0.0/24'];

/** Adapts the cookbook's lab.yaml to a real dom0. */
export const adaptCookbookToHost = (source: string, host = ''): string =>
  host.startsWith('simulated:') ? source : simulatedDom0Settings.reduce((text, part) => text.replace(part, ''), source);

/** Returns the command that copies the cookbook's lab.yaml to the current directory and adapts it in the same way. */
export function formatCookbookCopyCommand(): string {
  const script = simulatedDom0Settings.map((setting) => `s|${setting}||`).join('; ');
  return `cp -i ${quoteShellWord(getCookbookFile())} lab.yaml && sed -i '${script}' lab.yaml`;
}
