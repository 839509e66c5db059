import { dirname } from 'node:path/posix';
import type { SandboxMachine } from '../../config/lab.ts';
import { filterAsync } from '../../util/async-arrays.ts';
import { FileReadError } from '../../model/errors.ts';
import type { Host, HostReader } from '../../model/host.ts';
import { type SandboxPaths, getSandboxPaths, readExistingSandboxHosts } from './host/paths.ts';
import { readSandboxInitPid } from './host/start.ts';
import { inUserNamespaceArgv } from './namespaces.ts';
import { readDiskUsage } from '../../facts/disk-usage.ts';

/**
 * Awaits a read and returns undefined if the file is unreadable. It may belong to another user, for example after
 * `sudo lab up` with the same environment.
 */
export async function ignoreFileReadError<T>(read: Promise<T>): Promise<T | undefined> {
  try {
    return await read;
  } catch (error) {
    if (error instanceof FileReadError) return undefined;
    throw error;
  }
}

/** Reads the names of the labs that have a sandbox in the user's state directory on a machine. */
export async function readSandboxLabNames(host: HostReader, machine: SandboxMachine): Promise<readonly string[]> {
  const names = (await ignoreFileReadError(host.list(machine.state))) ?? [];
  return filterAsync(
    names,
    async (name) => (await ignoreFileReadError(host.stat(getSandboxPaths(name, machine).state))) !== undefined,
  );
}

/**
 * Counts the domains in a lab's sandbox and reports whether any is running. Reads libvirt's files directly, because
 * entering each sandbox host would take ten times as long.
 */
export async function readSandboxDomainSummary(host: HostReader, first: SandboxPaths) {
  const listDomainFiles = async (directory: string) => {
    const names = (await ignoreFileReadError(host.list(directory))) ?? [];
    return names.filter((name) => name.endsWith('.xml'));
  };
  const read = async (sandboxHost: SandboxPaths) => {
    const [defined, initPid] = await Promise.all([
      listDomainFiles(`${sandboxHost.changes}/etc/libvirt/qemu`),
      readSandboxInitPid(host, sandboxHost),
    ]);
    return {
      defined,
      running: initPid === undefined ? [] : await listDomainFiles(`/proc/${initPid}/root/run/libvirt/qemu`),
    };
  };
  const sandboxHosts = await Promise.all((await readExistingSandboxHosts(host, first)).map(read));
  return {
    count: new Set(sandboxHosts.flatMap(({ defined, running }) => [...defined, ...running])).size,
    isRunning: sandboxHosts.some(({ running }) => running.length > 0),
  };
}

/** Like `readDiskUsage`. A regular user needs a user namespace to enter the directories of other sandbox users. */
export const readSandboxDiskUsage = (
  host: Host,
  { isRoot }: Pick<SandboxMachine, 'isRoot'>,
  paths: readonly string[],
  excludes?: readonly string[],
): Promise<ReadonlyMap<string, number>> =>
  readDiskUsage(host, paths, { excludes, elevate: isRoot ? undefined : inUserNamespaceArgv });

/**
 * Reads each lab's disk usage in bytes, excluding shared images.
 * @param sandboxHosts - the first sandbox host of each lab
 */
export async function readLabDiskUsage(host: Host, machine: SandboxMachine, sandboxHosts: readonly SandboxPaths[]) {
  const directories = sandboxHosts.map(({ state }) => dirname(state));
  const sizes = await readSandboxDiskUsage(host, machine, directories, ['box/systems']);
  return directories.map((directory) => sizes.get(directory));
}
