import { hash } from 'node:crypto';
import { basename, dirname, join } from 'node:path/posix';
import type { Lab, SandboxMachine } from '../../../config/lab.ts';
import type { HostName, HostReader } from '../../../model/host.ts';
import { getLocalMachine } from '../machines.ts';
import { localCreatorFileName } from '../../../labs/creator-file.ts';

/** Returns the paths of a lab's first sandbox host. */
export const getSandboxPaths = (lab: string, machine = getLocalMachine()) =>
  buildPaths(`lab-${lab}`, join(machine.state, lab, 'box'), machine);

function buildPaths(unit: string, state: string, machine: SandboxMachine) {
  const { cache } = machine;
  return {
    /** The machine that these paths are on. */
    machine,
    /** The image cache, shared by all of the user's labs. */
    cache,
    /**
     * The suffix for this lab's incomplete images. It is derived from the location, as lab names are not unique.
     */
    stagingSuffix: `.${hash('sha256', `${machine.name}:${state}`).slice(0, 8)}`,
    /**
     * The directory that holds the files below and the directories of any additional sandbox hosts.
     * `lab sandbox destroy` removes it.
     */
    state,
    /**
     * The lab's copies of its images, named as in the cache and hard-linked to it when on the same filesystem. Only
     * the first sandbox host has this directory.
     */
    systems: join(state, 'systems'),
    /**
     * A symlink to the root filesystem in `systems` that the sandbox host was created with. It must not change,
     * because `changes` stores only the differences from it.
     */
    host: join(state, 'host'),
    /** Numbered symlinks (0, 1, …) to the root filesystems in `systems` that container guests share. */
    layers: join(state, 'layers'),
    /** Holds one directory per worker cluster of `lab test --jobs`. */
    jobs: join(dirname(state), 'jobs'),
    /** The guests' disk images, shared by all of the lab's sandbox hosts unless lab.yaml specifies otherwise. */
    images: join(state, 'images'),
    /** Mounted at /root/.ssh on all of the lab's sandbox hosts so that they can log in to each other. */
    ssh: join(state, 'ssh'),
    /** The PID file of the power switch that version 1.0.0 ran for multi-host labs. Now used only to stop it. */
    powerPid: join(state, 'power.pid'),
    /** The names and addresses of all sandbox hosts (hosts(5)). */
    names: join(state, 'hosts'),
    /** The overlay's upper directory, which holds the files that differ from the root filesystem. */
    changes: join(state, 'changes'),
    /** The PID file of unshare(1), whose child is the sandbox host's systemd (see `readSandboxInitPid`). */
    pid: join(state, 'pid'),
    /** The name prefix for the lab's systemd units on the machine. */
    unit,
    /** Records why the sandbox host exited (exit-reason.ts). */
    exitReason: join(state, 'fate'),
    consoleLog: join(state, 'console.log'),
    /** The slirp4netns(1) log. */
    networkLog: join(state, 'network.log'),
  };
}

/** The locations of a sandbox host's files on the underlying machine. */
export type SandboxPaths = ReturnType<typeof buildPaths>;

/**
 * Returns the XDG_STATE_HOME for a worker cluster of `lab test --jobs`. Workers use the same lab.yaml as the main
 * cluster and differ only in their directory.
 */
export const getWorkerStateHome = ({ jobs }: SandboxPaths, cluster: string) => join(jobs, cluster);

/** Returns the paths of a worker cluster's sandbox host. */
export const getWorkerSandboxPaths = (lab: string, first: SandboxPaths, cluster: string) =>
  getSandboxPaths(lab, { ...first.machine, state: join(getWorkerStateHome(first, cluster), 'lab') });

/** A virtual host: a container that runs its own systemd and libvirt (docs/architecture.md). */
export interface SandboxHost extends SandboxPaths {
  readonly name: HostName;
}

/**
 * Returns a lab's sandbox hosts. They share the cache, SSH keys and hosts file, and also the disk images if
 * `image.shared` is set.
 */
export function listSandboxHosts(
  lab: Pick<Lab, 'name' | 'hosts' | 'image' | 'machine'>,
): readonly [SandboxHost, ...SandboxHost[]] {
  const { hosts, image } = lab;
  const first = { ...getSandboxPaths(lab.name, lab.machine), name: hosts[0].name };
  const { machine, images, ssh, names } = first;
  const others = hosts.slice(1).map((host, n) => ({
    ...buildPaths(first.unit, join(first.state, `host${n + 2}`), machine),
    name: host.name,
    ssh,
    names,
    images: image.shared ? images : `${images}${n + 2}`,
  }));
  return [first, ...others];
}

/**
 * Reads which sandbox hosts have a directory on a machine.
 * @param first - the first sandbox host, which is always included
 */
export async function readExistingSandboxHosts(
  host: HostReader,
  first: SandboxPaths,
): Promise<readonly SandboxPaths[]> {
  const names = ((await host.list(first.state)) ?? []).filter((name) => /^host\d+$/.test(name));
  return [first, ...names.map((name) => buildPaths(first.unit, join(first.state, name), first.machine))];
}

/**
 * Counts a lab's sandbox hosts on a machine.
 * @param first - the first sandbox host
 * @returns undefined if there are none
 */
export async function readSandboxHostCount(host: HostReader, first: SandboxPaths): Promise<number | undefined> {
  const [sandboxHosts, found] = await Promise.all([readExistingSandboxHosts(host, first), host.stat(first.changes)]);
  return found && sandboxHosts.length;
}

/**
 * Returns whether only remnants of a lab are left. This happens when a non-root user deletes its directory, because
 * rm(1) cannot remove files owned by other sandbox users. The check relies on the `host` symlink being created
 * before `changes` and `images`.
 * @param first - the first sandbox host
 */
export async function isSandboxPartlyDeleted(host: HostReader, first: SandboxPaths): Promise<boolean> {
  const names = (await host.list(first.state)) ?? [];
  const has = (path: string) => names.includes(basename(path));
  return has(first.systems) && (has(first.changes) || has(first.images)) && !has(first.host);
}

/** Returns the path of a sandbox's creator file. It is outside the sandbox directory, which other UIDs may own. */
export const sandboxCreatorFilePath = ({ state }: SandboxPaths): string => join(dirname(state), localCreatorFileName);
