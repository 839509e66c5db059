import { hostname, userInfo } from 'node:os';
import { join } from 'node:path';
import { driversFor } from '../drivers/index.ts';
import { Journal } from '../engine/journal.ts';
import { imagesOf, type Lab, type LabHost } from '../lab/lab.ts';
import { hostPaths } from '../lab/paths.ts';
import { badInput, ifReachable, type LabError, NotYet } from '../model/errors.ts';
import type { HostName, Hosts, Lock, Reader } from '../model/host.ts';
import type { Chapter } from '../model/step.ts';
import { assertMachine } from '../sandbox/box/machine.ts';
import { boxesLackKvm } from '../sandbox/box/kvm.ts';
import { type BoxPaths, boxesOf } from '../sandbox/box/paths.ts';
import { boxTools } from '../sandbox/box/steps.ts';
import { stateDirectory } from '../sandbox/machines.ts';
import { runningPid } from '../sandbox/running-pid.ts';
import { loadOf } from '../facts/machine.ts';
import { typed } from './called.ts';
import { openHosts } from './exit.ts';
import { labFile, labReaderFor } from './lab-file.ts';
import { Maker } from './maker.ts';
import { observerOf } from './observer.ts';
import type { WhichLab } from './options.ts';
import { isDom0, usersHosts } from './places/users-hosts.ts';
import type { Place, Silent } from './places/place.ts';
import { labOfBoxes, otherHypervisor, sandbox } from './places/sandbox.ts';
import { simulated } from './places/simulated.ts';
import { readHosts } from './read-hosts.ts';
import { readWhere, showWhere, type Where } from './where.ts';

/** Everything that a command needs to work on a lab. */
export interface Context {
  readonly lab: Lab;
  readonly place: Place;
  /** The hosts that do not answer, and why. Commands leave them out. Empty if no host answers, because a command cannot leave out all. */
  readonly silent: Silent;
  /** The files of the first box. Undefined if the lab is not in a sandbox. */
  readonly sandbox: BoxPaths | undefined;
  /** Whether a host that lab made is off. For a lab with one host, lab checks this only if the command builds the sandbox. */
  readonly isOff: boolean;
  readonly hosts: Hosts;
  readonly journal: Journal;
  /** The directory on this machine for the journal and the ssh configuration. */
  readonly state: string;
  readonly maker: Maker;
  /** All chapters, or only those with these ids. @throws BadInput */
  chapters(only?: readonly string[]): readonly Chapter[];
  /** How many times longer than usual lab waits (engine/run-options.ts). */
  slowness(): Promise<number>;
  /** In milliseconds. The shortest pause between two reads while lab waits for something. */
  readonly pause: number;
  /** The path of the lock file. */
  readonly lock: string;
  /** Takes the lock of the lab. Until it is released, later calls return the same lock. @throws Held if another run has it */
  takeLock(): Promise<Lock>;
}

export interface Opening {
  /** Whether to take the lock before reading the host, so that no other run changes the guests in between. */
  readonly locked?: boolean;
  /** Whether the command builds the sandbox if there is none. */
  readonly builds?: boolean;
  /** Whether the command destroys the lab. Only then may the user name another hypervisor than the lab has. */
  readonly destroys?: boolean;
}

/** Connects to the hosts, and reads which guests exist. @throws BadInput */
export async function openContext(
  which: WhichLab,
  { locked, builds, destroys }: Opening = {},
  read = labReaderFor(which),
): Promise<Context> {
  // lab decides the values of lab.yaml three times: at first, after it has found the hosts, and after it has read the guests.
  const first = read({ at: which.host });
  const where = readWhere(first.firstHost.at, which.host === undefined ? (which.file ?? labFile) : '--host');
  const place = await placeOf(where, first, which);
  const { silent: unreachable, isHypervisorFixed, ...found } = await place.find(first, which);
  const known = { ...found, at: which.host };
  const lab = read(known);
  const { hypervisor = lab.hypervisor } = found;
  if (isHypervisorFixed && hypervisor !== lab.hypervisor && !destroys) throw otherHypervisor(lab, hypervisor, which);
  assertSandbox(lab, which);
  const guests = [...lab.guests, ...lab.leaving];
  const hosts = await place.open(lab, guests, observerOf(which));
  openHosts.add(hosts);

  const box = lab.machine && boxesOf(lab)[0];
  const machine = hosts.host(box?.machine.name ?? 'local');
  if (builds && box && (await runningPid(machine, box)) === undefined) {
    // Containers need no KVM. Only their driver has `systemOf`.
    const noKvm = driversFor(lab).hypervisor.systemOf ? undefined : await boxesLackKvm(machine);
    if (noKvm)
      process.stderr.write(
        `lab: ${noKvm.says}, so the guests will be slow\n  ${noKvm.hint}\n  or use containers: ${typed('lab up --hypervisor container')}\n`,
      );
    await assertMachine(machine, boxTools(box.machine, imagesOf(lab)), labOfBoxes(lab));
  }
  // The directory `changes` exists if lab has built the sandbox.
  const mayBeOff = box && (builds || lab.hosts.length > 1) && (await machine.stat(box.changes));
  const off = mayBeOff ? await hostsThatAreOff(hosts, lab) : unreachable;
  const silent = off.size < lab.hosts.length ? off : new Map<HostName, LabError>();
  const answering = lab.hosts.filter(({ name }) => !silent.has(name));
  const lock = box ? `${box.state}.lock` : hostPaths(lab).lock;
  // The lock of a sandbox is on its machine, because the sandbox may not exist yet.
  const lockedHosts = box ? [machine.name] : answering.map(({ name }) => name);
  let taken: Promise<Lock> | undefined;
  const takeLock = () => (taken ??= lockOn(hosts, lockedHosts, lock, () => (taken = undefined)));
  if (locked) await takeLock();

  const decided = read({ ...known, ...(await readHosts(hosts, lab, answering)) });
  // `hosts` finds the guests in this array, so change the array itself.
  guests.splice(0, guests.length, ...decided.guests, ...decided.leaving);
  const load = loadEvery5s(() => (box ? machine : hosts.host(decided.firstHost.name)));
  const maker = new Maker(decided, box, which.file);
  const state = where.is === 'simulated' ? where.directory : stateDirectory(lab.name, which.env);
  const journal = where.is === 'simulated' ? 'journal.jsonl' : `${encodeURIComponent(showWhere(where))}.jsonl`;
  return {
    lab: decided,
    place,
    silent,
    sandbox: box,
    isOff: box !== undefined && off.size > 0,
    hosts,
    journal: new Journal(join(state, journal)),
    state,
    maker,
    chapters: (only) => chaptersWith(maker.notedIn(place.chapters(decided)), only),
    // A sandbox gets more time, because it often has no KVM.
    slowness: async () => (where.is === 'simulated' ? 1 : Math.max(box ? 3 : 1, await load())),
    // The time of a simulated host advances with each read, so long pauses are not needed.
    pause: where.is === 'simulated' ? 1 : 50,
    lock,
    takeLock,
  };
}

/** Where the hosts of a lab are. With `ssh://`, lab uses a Xen dom0 as the host. On any other machine, it makes a sandbox. */
async function placeOf(where: Where, lab: Lab, which: WhichLab): Promise<Place> {
  if (where.is === 'ssh') return (await isDom0(lab, which)) ? usersHosts : sandbox;
  return { local: usersHosts, libvirt: usersHosts, sandbox, simulated }[where.is];
}

/** Checks that lab can make the host that this lab needs. @throws BadInput */
function assertSandbox(lab: Lab, { file = labFile, hosts }: WhichLab): void {
  const isSandbox = lab.machine !== undefined;
  // `box`: the host is a box, in namespaces of its own. `machine`: the host is a virtual machine in a box, for Xen.
  const kind = driversFor(lab).hypervisor.sandbox;
  if (isSandbox && !kind)
    throw badInput(
      file,
      `found toolstack ${lab.toolstack} with host sandbox, expected libvirt: the sandbox is a Debian host`,
      `use a host that has ${lab.toolstack}: --host ssh://root@HOST; or a simulated one: --host simulated:DIR`,
    );
  if (!isSandbox && driversFor(lab).hypervisor.systemOf)
    throw badInput(
      '--hypervisor',
      'found container, and lab makes containers only on a host of its own',
      'leave out --host, or use --host ssh://HOST',
    );
  if (kind === 'machine' && lab.machine?.login)
    throw badInput(
      '--hypervisor',
      'found xen, and lab makes Xen hosts only on the machine that runs lab',
      'run lab there',
    );
  if (hosts !== undefined && !(isSandbox && kind === 'box'))
    throw badInput('--hosts', 'expected KVM hosts in the sandbox', 'leave out --host and --hypervisor');
}

/** The chapters with these ids. @throws BadInput */
function chaptersWith(chapters: readonly Chapter[], only?: readonly string[]): readonly Chapter[] {
  if (!only) return chapters;
  const ids = chapters.map(({ id }) => id);
  const unknown = only.find((id) => !ids.includes(id));
  // Chapter 5 copies the fencing key into the guests. So lab also runs the chapters that check that this lab owns the key.
  const needed = ({ id, nodes }: Chapter) =>
    only.includes(id) || (only.includes('5') && nodes.some((node) => node.id.startsWith('1.key')));
  if (unknown === undefined) return chapters.filter(needed);
  throw badInput('--only', `found "${unknown}", expected a chapter: ${ids.join(', ')}`);
}

async function hostsThatAreOff(hosts: Hosts, lab: Lab): Promise<Silent> {
  const off = new Map<HostName, LabError>();
  const read = async ({ name }: LabHost) => {
    const root = await ifReachable(() => hosts.host(name).stat('/'));
    if (!root) off.set(name, new NotYet(name, `${name} is off`, 'to start it: lab up'));
  };
  await Promise.all(lab.hosts.map(read));
  return off;
}

async function lockOn(hosts: Hosts, names: readonly HostName[], path: string, onRelease: () => void): Promise<Lock> {
  const who = `${userInfo().username}@${hostname()}, pid ${process.pid}, since ${new Date().toISOString()}`;
  const onWait = (says: string) => process.stderr.write(`lab: ${says}\n`);
  const locks = await Promise.all(names.map((name) => hosts.lock(name, path, who, onWait)));
  return {
    onLost: (lost) => locks.forEach((lock) => lock.onLost(lost)),
    async release(gone) {
      onRelease();
      await Promise.all(locks.map((lock) => lock.release(gone)));
    },
  };
}

/** Returns a function that tells the load of a host. The function reuses its answer for 5 s, because Linux updates /proc/loadavg only that often. */
function loadEvery5s(host: () => Reader): () => Promise<number> {
  let last = { load: 1, at: -Infinity };
  return async () => {
    if (performance.now() - last.at > 5000) last = { load: await loadOf(host()), at: performance.now() };
    return last.load;
  };
}
