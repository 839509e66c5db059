import { readDom0State } from '../../../facts/dom0.ts';
import { readCpuArchitecture, findArchitectureProblem, type VmLab } from '../../../facts/cpu-architecture.ts';
import { getTotalGuestMemoryMiB, type Lab, type SandboxMachine } from '../../../config/lab.ts';
import { UnsuitableMachineError, RefusedError } from '../../../model/errors.ts';
import { type Argv, type Host, type HostReader, formatHostName } from '../../../model/host.ts';
import { decodeText } from '../../../model/change.ts';
import type { UnmetRequirement } from '../../../steps/task.ts';
import { buildPackageInstallHint } from '../../../steps/packages.ts';
import { readUserNamespaceHint } from './allow-namespaces.ts';
import { type SandboxPaths, listSandboxHosts } from './paths.ts';
import { findNearestExistingPath, runSandboxPreflight } from './preflight.ts';
import { getSudoRerunCommand } from '../../../labs/session.ts';
import { advise, labCommand, otherLabCommand, verbatim, indentHint, joinHints } from '../../../model/hint.ts';

/** The memory that a sandbox host needs in addition to its guests. */
const overheadMiB = 256;

/** Returns the total memory that a sandbox host and its guests need. */
export const getSandboxMemoryMiB = (lab: Lab): number => overheadMiB + getTotalGuestMemoryMiB(lab);

/** The free disk space that a new lab needs for its images and the guests' initial files. */
const newLabBytes = 4 * 1024 ** 3;
/** The free disk space needed to restart an existing lab. */
const restartBytes = 0.2 * 1024 ** 3;

const runAsRootHint = ({ login }: SandboxMachine) =>
  login
    ? `log in as root with --host ${login.at.replace(/\/\/(.*@)?/, '//root@')}`
    : advise('run lab as root: ', getSudoRerunCommand());

const readStdout = async (host: HostReader, ...argv: Argv) => (await host.read(argv)).stdout.trim();

/** Reads the current username and UID. */
const readUser = (host: HostReader) => Promise.all([readStdout(host, 'id', '-un'), readStdout(host, 'id', '-u')]);

const otherDiskHint = `set "directory" in lab.yaml to a path that you own on another disk, such as /scratch/NAME
in a container, use a path on a volume`;
const privilegedHint = 'start the container with --privileged (this gives the container root access to the host)';
const nestingHint =
  'if this is a container, enable nesting (nesting=1 on Proxmox, security.nesting=true on Incus), or use a VM';

/**
 * Checks that the machine's CPU can run the guests. If it cannot, there is no point in reporting other problems.
 * @param vms - see `findArchitectureProblem`
 * @throws UnsuitableMachineError if the CPU is not supported
 */
export async function assertSupportedCpu(host: HostReader, vms: VmLab | undefined): Promise<void> {
  const problem = findArchitectureProblem(await readCpuArchitecture(host), vms);
  if (problem)
    throw new UnsuitableMachineError(
      `${formatHostName(host.name)} cannot run this lab: ${problem.message}`,
      indentHint(problem.hint, 2),
    );
}

/**
 * Checks that a machine can run a lab's sandbox.
 * @throws UnsuitableMachineError listing every unmet requirement and the commands that fix it
 */
export async function assertSandboxRequirements(host: Host, tools: readonly string[], lab: Lab): Promise<void> {
  const [paths] = listSandboxHosts(lab);
  const { machine } = paths;
  const userChecks = machine.isRoot ? [] : [checkSubordinateIds(host), checkCgroup(host, machine)];
  const setupProblems = await Promise.all([checkPackages(host, machine, tools), ...userChecks]);
  const isPrepared = setupProblems.every((problem) => problem === undefined);
  const machineProblems = await Promise.all([
    checkKernel(host),
    checkTunDevice(host),
    checkDiskAndMemory(host, paths, getSandboxMemoryMiB(lab)),
    checkSandboxStarts(host, paths, isPrepared),
  ]);
  // If only root can start a sandbox, skip the advice on IDs and packages: as root, lab sets those up itself.
  const needsRoot = setupProblems.filter((problem) => !machine.login && problem?.hint === runAsRootHint(machine));
  const missing = [...(needsRoot.length > 0 ? needsRoot : setupProblems), ...machineProblems].flatMap(
    (problem) => problem ?? [],
  );
  if (missing.length === 0) return;
  const lines = missing.map(({ message, hint }) => advise(`- ${message}\n    `, indentHint(hint, 4)));
  throw new UnsuitableMachineError(
    `${formatHostName(host.name)} cannot run a lab yet${machine.login ? '; run these commands on that machine' : ''}:`,
    joinHints(lines, '\n  '),
  );
}

/** Checks for Linux 5.11, the first version that can mount an overlay in a user namespace (`userxattr`). */
async function checkKernel(host: HostReader): Promise<UnmetRequirement | undefined> {
  const release = await readStdout(host, 'uname', '-r');
  const [major = 0, minor = 0] = release.split('.').map(Number);
  const isTooOld = major < 5 || (major === 5 && minor < 11);
  if (!isTooOld) return undefined;
  const hint = advise('boot a newer kernel, or use another machine: ', labCommand('up', '--host', 'ssh://HOST'));
  return { message: `Linux 5.11 or later is required (found ${release})`, hint };
}

/**
 * Returns whether missing packages are installed automatically: only as root, only locally, and never on a dom0.
 */
export const canAutoInstallPackages = async (host: HostReader, { isRoot, login }: SandboxMachine): Promise<boolean> =>
  isRoot && !login && (await readDom0State(host)) === 'no dom0';

/** Reports missing packages unless they will be installed automatically. */
async function checkPackages(
  host: HostReader,
  machine: SandboxMachine,
  tools: readonly string[],
): Promise<UnmetRequirement | undefined> {
  try {
    const commands = await buildPackageInstallHint(host, tools, machine.isRoot ? '' : 'sudo ');
    if (commands === '' || (await canAutoInstallPackages(host, machine))) return undefined;
    return { message: 'required packages are missing', hint: advise('run: ', verbatim(commands)) };
  } catch (error) {
    if (error instanceof RefusedError) return { message: error.message, hint: error.advice ?? '' };
    throw error;
  }
}

/**
 * Starts an empty sandbox host and, if that fails, returns the error with a hint.
 * @param isPrepared - false if packages, IDs or the cgroup are missing. That alone could cause a failure, so only
 *   failures with another known cause are then reported.
 */
async function checkSandboxStarts(
  host: Host,
  paths: SandboxPaths,
  isPrepared: boolean,
): Promise<UnmetRequirement | undefined> {
  const { machine } = paths;
  const failure = await runSandboxPreflight(host, paths, isPrepared);
  if (failure === undefined) return undefined;
  const message = `cannot start a sandbox: ${failure}`;
  // system-calls.pl reports this on a 32-bit userland, even if the kernel is 64-bit.
  if (failure.startsWith('perl is built for neither')) return { message, hint: 'use a 64-bit OS' };
  // In a container without nesting, the sandbox is not allowed to mount proc(5).
  if (/^mount: .*proc: /.test(failure)) return { message, hint: nestingHint };
  // The filesystem does not support overlays or is mounted `noexec`. In the latter case the error mentions env,
  // which probe-sandbox.sh copies there and runs.
  if (/overlay|\/env: |^mkdir: .*lab-trial-/.test(failure)) return { message, hint: otherDiskHint };
  const hint = await readUserNamespaceHint(host, machine);
  const alternative = machine.isRoot ? `if you are in a container, ${privilegedHint}` : runAsRootHint(machine);
  if (hint !== undefined) return { message, hint: advise(hint, '\nor ', alternative) };
  if (!isPrepared && !failure.startsWith('unshare: unshare failed')) return undefined;
  return { message, hint: alternative };
}

async function checkTunDevice(host: HostReader): Promise<UnmetRequirement | undefined> {
  const path = '/dev/net/tun';
  const { code } = await host.read(['test', '-r', path, '-a', '-w', path]);
  if (code === 0) return undefined;
  const hint = advise(
    'make the device accessible to all users, as most distributions do (lasts until the next reboot)\n  run: ',
    verbatim(`sudo sh -c 'modprobe tun; chmod a+rw ${path}'`),
    `\nor, if you are in a container, ${privilegedHint}`,
  );
  return { message: `cannot open ${path}`, hint };
}

/**
 * Checks for enough free disk space and memory.
 * @param memory - the required memory, in MiB
 */
async function checkDiskAndMemory(
  host: HostReader,
  { state, images }: SandboxPaths,
  memory: number,
): Promise<readonly UnmetRequirement[]> {
  const path = await findNearestExistingPath(host, state);
  const [exists, disk, meminfo] = await Promise.all([
    host.stat(images),
    readStdout(host, 'stat', '-f', '-c', '%a %S', path),
    host.readFile('/proc/meminfo'),
  ]);
  const [blocks, size] = disk.split(' ');
  const free = Number(blocks) * Number(size);
  const available = Number(/^MemAvailable:\s*(\d+) kB/m.exec(decodeText(meminfo) ?? '')?.[1]) / 1024;
  const formatGiB = (bytes: number) => `${(bytes / 1024 ** 3).toFixed(1)} GiB`;
  const memoryHint = 'close other programs, or reduce guests.NAME.memory in lab.yaml (for example, to 384M)';
  const needed = exists ? restartBytes : newLabBytes;
  // Do not suggest another `directory` for an existing lab, because that would create a new one.
  const diskHint = exists ? advise('to free up disk space, run: ', otherLabCommand('prune')) : otherDiskHint;
  const problems: UnmetRequirement[] = [];
  if (free < needed) {
    const message = `the lab needs ${formatGiB(needed)} of disk space, but ${path} has only ${formatGiB(free)} free`;
    problems.push({ message, hint: diskHint });
  }
  if (available < memory) {
    const message = `the lab needs ${memory} MiB of memory, but only ${Math.round(available)} MiB is free`;
    problems.push({ message, hint: memoryHint });
  }
  return problems;
}

/**
 * Checks that the user has the 65536 subordinate IDs that a sandbox needs (subuid(5)). IDs stored in a directory
 * server are visible only to getsubids(1), whose lines end with the same fields as /etc/subuid: name, first ID,
 * count.
 */
async function checkSubordinateIds(host: HostReader): Promise<UnmetRequirement | undefined> {
  const [username, uid] = await readUser(host);
  const readRanges = async (file: string, ...options: readonly string[]) => {
    const [{ stdout }, bytes] = await Promise.all([
      host.read(['getsubids', ...options, username]),
      host.readFile(file),
    ]);
    return `${stdout}\n${decodeText(bytes) ?? ''}`.split('\n').map((line) => line.split(/[: ]+/).slice(-3));
  };
  const tables = await Promise.all([readRanges('/etc/subuid'), readRanges('/etc/subgid', '-g')]);
  const isEnough = ([owner = '', , count]: readonly string[]) =>
    [username, uid].includes(owner) && Number(count) >= 65_536;
  if (tables.every((rows) => rows.some(isEnough))) return undefined;
  const ends = tables.flat().map(([, start, count]) => (Number(start) || 0) + (Number(count) || 0));
  const firstFree = Math.max(100_000, ...ends);
  const range = `${firstFree}-${firstFree + 65_535}`;
  const hint = advise('run: ', verbatim(`sudo usermod --add-subuids ${range} --add-subgids ${range} ${username}`));
  return { message: `${username} has fewer than 65536 subordinate IDs in /etc/subuid or /etc/subgid`, hint };
}

/**
 * Checks that the user can obtain a cgroup for the sandbox's services. The systemd user instance creates it if one
 * is running.
 */
async function checkCgroup(host: HostReader, machine: SandboxMachine): Promise<UnmetRequirement | undefined> {
  const [username, uid] = await readUser(host);
  if (await host.stat('/run/systemd/system')) {
    if (await host.stat(`/run/user/${uid}/systemd/private`)) return undefined;
    const hint = advise('run: ', verbatim(`sudo loginctl enable-linger ${username}`));
    return { message: `no systemd user instance is running for ${username}`, hint };
  }
  const currentCgroup = /^0::(.*)$/m.exec(decodeText(await host.readFile('/proc/self/cgroup')) ?? '')?.[1] ?? '';
  // In hybrid mode, the cgroup v2 hierarchy is under `unified`.
  const mountPoints = ['/sys/fs/cgroup', '/sys/fs/cgroup/unified'];
  const tests = await Promise.all(
    mountPoints.map((mountPoint) => host.read(['test', '-w', `${mountPoint}${currentCgroup}/cgroup.procs`])),
  );
  if (tests.some(({ code }) => code === 0)) return undefined;
  const message = `${username} has no writable cgroup, and systemd is not available to create one`;
  return { message, hint: runAsRootHint(machine) };
}
