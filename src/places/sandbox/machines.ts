import { machine as localProcessor } from 'node:os';
import { join } from 'node:path/posix';
import { readCpuArchitecture, x86Architecture } from '../../facts/cpu-architecture.ts';
import type { SandboxMachine } from '../../config/lab.ts';
import type { HostReader } from '../../model/host.ts';
import { resolveCacheHome, resolveStateHome } from '../../labs/user-directories.ts';

/** Each CPU architecture has a separate cache, because different machines may share a home directory. */
const getArchitectureCache = (processor: string, cache: string) =>
  processor === x86Architecture ? cache : join(cache, processor);

/** Describes the machine that lab is running on. */
export const getLocalMachine = (environment = process.env): SandboxMachine => ({
  name: 'local',
  isRoot: process.getuid?.() === 0,
  processor: localProcessor(),
  state: resolveStateHome(environment.XDG_STATE_HOME),
  cache: getArchitectureCache(localProcessor(), resolveCacheHome(environment.XDG_CACHE_HOME)),
  buildsImages: true,
});

/**
 * Applies the `directory` setting from lab.yaml, whose state/lab and cache/lab subdirectories replace the machine's
 * XDG directories.
 */
export function applyDirectoryOverride(machine: SandboxMachine, directory: string | undefined): SandboxMachine {
  if (directory === undefined) return machine;
  const state = join(directory, 'state/lab');
  // A worker cluster of `lab test --jobs` keeps its XDG_STATE_HOME, which is inside the main cluster's directory.
  const isWorker = machine.state.startsWith(`${state}/`);
  const cache = getArchitectureCache(machine.processor, join(directory, 'cache/lab'));
  return { ...machine, state: isWorker ? machine.state : state, cache };
}

/**
 * Reads the user's directories and the available tools on a remote machine.
 * @param local - the machine that lab is running on
 */
export async function readRemoteMachine(
  host: HostReader,
  local: HostReader,
  login: SandboxMachine['login'],
): Promise<SandboxMachine> {
  const variables = ['HOME', 'XDG_STATE_HOME', 'XDG_CACHE_HOME'].map((name) => ['printenv', name] as const);
  const hasMmdebstrap = async (reader: HostReader) => (await reader.read(['which', 'mmdebstrap'])).code === 0;
  const [[home = '', state, cache, uid], processor, hasRemoteBuilder, hasLocalBuilder] = await Promise.all([
    Promise.all([...variables, ['id', '-u'] as const].map(async (argv) => (await host.read(argv)).stdout.trim())),
    readCpuArchitecture(host),
    hasMmdebstrap(host),
    hasMmdebstrap(local),
  ]);
  const canBuildHere = hasLocalBuilder && processor === localProcessor();
  return {
    name: host.name,
    login,
    isRoot: uid === '0',
    processor,
    state: resolveStateHome(state, () => home),
    cache: getArchitectureCache(
      processor,
      resolveCacheHome(cache, () => home),
    ),
    // If the images cannot be built locally either, the user is asked to install mmdebstrap on the remote machine.
    buildsImages: hasRemoteBuilder || !canBuildHere,
  };
}
