import { createRequire } from 'node:module';
import { getLabStateDirectory } from '../sandbox/machines.ts';
import { quoteShellWord } from '../util/quote.ts';

/** Returns the path of the bundled lab.yaml that `--cookbook` selects. */
export const getCookbookFile = (): string => createRequire(import.meta.url).resolve('#cookbook');

/** Returns the simulated dom0's directory. Lab names cannot contain a dot, so it cannot collide with a lab's. */
export const getCookbookDirectory = (env?: NodeJS.ProcessEnv): string =>
  getLabStateDirectory('cookbook.simulated', env);

/** Returns the simulated host that `--cookbook` uses without `--host`. */
export const getCookbookHost = (env?: NodeJS.ProcessEnv): string => `simulated:${getCookbookDirectory(env)}`;

const authorHostnameSetting = ', node: ayanami';

/** Adapts the cookbook's lab.yaml to a real dom0, whose hostname must be detected instead of being the author's. */
export const adaptCookbookToHost = (source: string, host = ''): string =>
  host.startsWith('simulated:') ? source : source.replace(authorHostnameSetting, '');

/** Returns the command that copies the cookbook's lab.yaml to the current directory and adapts it in the same way. */
export const formatCookbookCopyCommand = (): string =>
  `cp -i ${quoteShellWord(getCookbookFile())} lab.yaml && sed -i 's/${authorHostnameSetting}//' lab.yaml`;
