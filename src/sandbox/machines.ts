import { statSync } from 'node:fs';
import { homedir, machine as localProcessor, userInfo } from 'node:os';
import { join } from 'node:path/posix';
import { processorOf, x86 } from '../facts/processor.ts';
import type { Machine } from '../config/lab.ts';
import type { Reader } from '../model/host.ts';

/**
 * The home directory of the user. With `sudo -E`, HOME is still the directory of the user who called sudo.
 * That user could not use files that root makes there, so lab uses the home directory of root instead.
 */
function ownHome(): string {
  const user = userInfo();
  const owner = statSync(homedir(), { throwIfNoEntry: false })?.uid ?? user.uid;
  return owner === user.uid ? homedir() : user.homedir;
}

/**
 * The directories `lab` in the directories of the XDG Base Directory Specification.
 * `given` is the value of the XDG variable.
 */
const stateIn = (given: string | undefined, home = ownHome) => join(given || join(home(), '.local/state'), 'lab');
const cacheIn = (given: string | undefined, home = ownHome) => join(given || join(home(), '.cache'), 'lab');

/** Each processor has its own cache, because machines may share a home directory, and an image runs on only one. */
const cacheFor = (processor: string, cache: string) => (processor === x86 ? cache : join(cache, processor));

/** The directory for a lab's journal, its ssh configuration, and the boxes on this machine. */
export const stateDirectory = (lab: string, environment = process.env) =>
  join(stateIn(environment.XDG_STATE_HOME), lab);

/** The machine that runs lab. */
export const thisMachine = (environment: NodeJS.ProcessEnv = process.env): Machine => ({
  name: 'local',
  isRoot: process.getuid?.() === 0,
  processor: localProcessor(),
  state: stateIn(environment.XDG_STATE_HOME),
  cache: cacheFor(localProcessor(), cacheIn(environment.XDG_CACHE_HOME)),
  buildsImages: true,
});

/**
 * The machine with the directories that `directory` of lab.yaml chooses: state/lab and cache/lab in that directory.
 * They replace those of the XDG variables.
 */
export function withDirectory(machine: Machine, directory: string | undefined): Machine {
  if (directory === undefined) return machine;
  const state = join(directory, 'state/lab');
  // A further cluster of `lab test --jobs` keeps its XDG_STATE_HOME, which is inside the directory of the first one.
  const isFurther = machine.state.startsWith(`${state}/`);
  const cache = cacheFor(machine.processor, join(directory, 'cache/lab'));
  return { ...machine, state: isFurther ? machine.state : state, cache };
}

/** Reads which directories and tools the user has on another machine. @param local the machine that runs lab */
export async function otherMachine(host: Reader, local: Reader, login: Machine['login']): Promise<Machine> {
  const variables = ['HOME', 'XDG_STATE_HOME', 'XDG_CACHE_HOME'].map((name) => ['printenv', name] as const);
  const [[home = '', state, cache, uid], processor, ...haveMmdebstrap] = await Promise.all([
    Promise.all([...variables, ['id', '-u'] as const].map(async (argv) => (await host.read(argv)).stdout.trim())),
    processorOf(host),
    ...[host, local].map(async (one) => (await one.read(['which', 'mmdebstrap'])).code === 0),
  ]);
  const canBuildHere = haveMmdebstrap[1] === true && processor === localProcessor();
  return {
    name: host.name,
    login,
    isRoot: uid === '0',
    processor,
    state: stateIn(state, () => home),
    cache: cacheFor(
      processor,
      cacheIn(cache, () => home),
    ),
    // If this machine cannot build for the other one, lab asks the user to install mmdebstrap there.
    buildsImages: haveMmdebstrap[0] === true || !canBuildHere,
  };
}
