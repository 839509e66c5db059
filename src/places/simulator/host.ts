import { CommandFailedError, NotReadyError, UnreachableError } from '../../model/errors.ts';
import { CommandAbortedError } from './command-aborted-error.ts';
import type {
  Argv,
  FileReader,
  Host,
  CommandOutcome,
  CommandResult,
  CommandOptions,
  FileStat,
} from '../../model/host.ts';
import { assertReadOnlyCommand } from '../../hosts/read-only.ts';
import { sha256 } from './checksums.ts';
import type { ProgramResult } from './call.ts';
import { renderProcMounts } from './disks.ts';
import { renderProcMeminfo } from './boot.ts';
import { runProgram } from './programs.ts';
import { listBridgePorts } from './networks.ts';
import { connectToGuest } from './ssh-login.ts';
import { getRootFilesystemOffset } from './red-hat/layout.ts';
import { renderXvmdProcFile } from './red-hat/processes.ts';
import { withReadCache } from './read-cache.ts';
import { FileTree } from './file-tree.ts';
import { findReadOnlyError } from './read-only-disk.ts';
import type { SimulatorOptions } from './options.ts';
import type { SimulatedMachine, SimulatedWorld } from './world.ts';
import type { WorldStore } from './world-store.ts';
import { buffer } from 'node:stream/consumers';
import type { LargeContent } from '../../model/host.ts';

/** The possible names of the machine that runs the guests. A Xen host is called dom0. */
export const hypervisorHostNames = ['dom0', 'host'];

/** A simulated machine. Like `ShellHost`, it batches reads and applies changes one at a time. */
export class SimulatedHost implements Host {
  readonly name: string;
  /** Number of batches and commands so far. */
  roundTrips = 0;
  readonly #options: SimulatorOptions;
  readonly #store: WorldStore;
  #killed = false;
  #pendingReads: ((world: Promise<SimulatedWorld>) => Promise<void>)[] = [];

  constructor(name: string, options: SimulatorOptions, store: WorldStore) {
    this.name = name;
    this.#options = options;
    this.#store = store;
  }

  async read(argv: Argv, input = ''): Promise<CommandResult> {
    assertReadOnlyCommand(argv);
    return this.#enqueueRead((world) => {
      const {
        code,
        stdout = '',
        stderr = '',
      } = runProgram({ world, machine: this.#connect(world), input: Buffer.from(input), midway: () => {} }, argv);
      return { argv, code, stdout, stderr };
    });
  }

  readFile = async (path: string) => this.#enqueueRead((world) => readFile(world, this.#connect(world), path));
  stat = async (path: string) =>
    this.#enqueueRead((world) => {
      const machine = this.#connect(world);
      return statFile(machine.tree, path) ?? statBlockDevice(machine, path);
    });
  digest = async (path: string) => this.#enqueueRead((world) => digestFile(this.#connect(world).tree, path));
  list = async (path: string) =>
    this.#enqueueRead((world) => {
      const machine = this.#connect(world);
      return listBridgePorts(world, machine, path) ?? machine.tree.list(path);
    });

  /** Reads files inside an image. As with debugfs(8), the filesystem must start exactly at the given offset. */
  disk(device: string): FileReader {
    const [image = '', offset = '0'] = device.split('?offset=');
    const openImage = (world: SimulatedWorld) => {
      this.#connect(world);
      const layout = world.images.getLayout(image);
      const exists = layout !== undefined && getRootFilesystemOffset(layout) === Number(offset);
      const root = exists ? world.images.findFilesystemRoot(image) : undefined;
      return root === undefined ? undefined : new FileTree(root, () => world.state.clock);
    };
    return {
      readFile: (path) => this.#enqueueRead((world) => openImage(world)?.read(path)),
      stat: (path) => this.#enqueueRead((world) => statFile(openImage(world), path)),
      digest: (path) => this.#enqueueRead((world) => digestFile(openImage(world), path)),
      list: (path) => this.#enqueueRead((world) => openImage(world)?.list(path)),
    };
  }

  async run(argv: Argv, options: CommandOptions = {}): Promise<CommandOutcome> {
    await this.#startRoundTrip();
    const since = Date.now();
    const attempt = (attemptOptions: CommandOptions) =>
      this.#store.change((world) => this.#runNow(world, argv, attemptOptions, since));
    let result = attempt(options);
    // Retry while the command is waiting for other machines. `midway` has already been called.
    const retryOptions = { ...options, midway: undefined };
    while (result === undefined) {
      if (this.#killed) return { argv, ending: 'cancelled', stdout: '', stderr: '' };
      await new Promise((wake) => setTimeout(wake, (this.#options.bootTime ?? 400) / 20));
      result = attempt(retryOptions);
    }
    return result;
  }

  /** Terminates commands that are waiting for other machines. */
  kill(): void {
    this.#killed = true;
    setImmediate(() => {
      this.#killed = false;
    });
  }

  /** Runs the command once. Returns undefined if it is still waiting for other machines. */
  #runNow(
    world: SimulatedWorld,
    argv: Argv,
    { input = '', timeoutMs, midway }: CommandOptions,
    since: number,
  ): CommandOutcome | undefined {
    const machine = this.#connect(world);
    let midwayCalled = false;
    const midwayOnce = () => {
      const first = !midwayCalled;
      midwayCalled = true;
      if (first) midway?.();
    };
    let result: ProgramResult;
    try {
      result = runProgram({ world, machine, input: Buffer.from(input), midway: midwayOnce, since }, argv);
      midwayOnce();
    } catch (error) {
      // A test aborted the command midway. Its partial effects persist.
      if (!(error instanceof CommandAbortedError)) throw error;
      result = { code: 1, stderr: `${error.message}\n` };
    }
    if (result.blocked) {
      world.save();
      return undefined;
    }
    const limit = timeoutMs === undefined ? Number.POSITIVE_INFINITY : Math.ceil(timeoutMs / 1000);
    world.state.clock += Math.max(1, Math.min(result.seconds ?? 0, limit));
    world.save();
    const { code, stdout = '', stderr = '', seconds = 0 } = result;
    if (timeoutMs !== undefined && seconds * 1000 > timeoutMs)
      return { argv, ending: 'timed-out', timeoutMs, stdout: '', stderr: '' };
    return { argv, ending: 'exited', code, stdout, stderr };
  }

  async writeFile(path: string, content: Uint8Array | LargeContent, mode: number, midway?: () => void): Promise<void> {
    const bytes = 'stream' in content ? await buffer(content.stream()) : content;
    await this.#startRoundTrip();
    this.#store.change((world) => {
      const machine = this.#connect(world);
      const readOnly = machine === world.dom0 && findReadOnlyError(world, ['write', path]);
      if (readOnly)
        throw new CommandFailedError({
          host: this.name,
          argv: ['write', path],
          code: 1,
          stderr: readOnly.stderr ?? '',
        });
      // The replacement file has no extended attributes and contains no filesystem.
      if (machine === world.dom0) {
        world.images.clear(path);
        delete world.state.xattrs[path];
      }
      machine.tree.write(path, bytes, mode, midway);
      world.state.clock += 1;
      world.save();
    });
  }

  /** Commands are never batched: each takes a separate round trip. */
  async #startRoundTrip(): Promise<void> {
    this.roundTrips++;
    await new Promise((resolve) => setImmediate(resolve));
  }

  /** All reads in one event loop turn share a round trip. */
  #enqueueRead<T>(query: (world: SimulatedWorld) => T): Promise<T> {
    return new Promise((resolve, reject) => {
      const read = (world: SimulatedWorld) => withReadCache(() => query(world), world.readCache);
      this.#pendingReads.push((world) => world.then(read).then(resolve, reject));
      if (this.#pendingReads.length === 1) setImmediate(() => this.#flush());
    });
  }

  #flush(): void {
    this.roundTrips++;
    const batch = this.#pendingReads;
    this.#pendingReads = [];
    const world = this.#loadWorldWithLatency();
    for (const runRead of batch) void runRead(world);
  }

  async #loadWorldWithLatency(): Promise<SimulatedWorld> {
    const world = this.#store.openReadOnly();
    const { answerMs } = world.faults;
    if (answerMs !== undefined) await new Promise((resolve) => setTimeout(resolve, answerMs));
    return world;
  }

  /**
   * @throws NotReadyError if the lab has no host with this name
   * @throws UnreachableError if SSH cannot log in to it
   */
  #connect(world: SimulatedWorld): SimulatedMachine {
    if (hypervisorHostNames.includes(this.name)) return world.dom0;
    if (this.name === 'local') return world.local;
    const guest = this.#options.guests.find(({ name }) => name === this.name);
    if (!guest) throw new NotReadyError(this.name);
    const machine = connectToGuest(world, guest.address);
    if ('refused' in machine) throw new UnreachableError(this.name, machine.refused);
    return machine;
  }
}

function readFile(world: SimulatedWorld, machine: SimulatedMachine, path: string): Uint8Array | undefined {
  if (path === '/proc/meminfo') return Buffer.from(renderProcMeminfo(world));
  if (path === '/proc/mounts') return Buffer.from(renderProcMounts(machine));
  return renderXvmdProcFile(machine, path) ?? machine.tree.read(path);
}

function statFile(tree: FileTree | undefined, path: string): FileStat | undefined {
  const stat = tree?.stat(path);
  if (!stat) return undefined;
  let kind: FileStat['kind'] = 'other';
  if (stat.isFile()) kind = 'file';
  else if (stat.isDirectory()) kind = 'directory';
  const modified = Math.round(stat.mtimeMs) / 1000;
  return {
    kind,
    size: stat.size,
    allocated: stat.blocks * 512,
    mode: stat.mode & 0o7777,
    modified,
  };
}

/** Stats a guest's disk device, such as /dev/vdb. */
function statBlockDevice({ running }: SimulatedMachine, path: string): FileStat | undefined {
  const exists = path.startsWith('/dev/') && running?.domain.hardware.images[path.slice('/dev/'.length)] !== undefined;
  return exists ? { kind: 'block', size: 0, allocated: 0, mode: 0o660, modified: 0 } : undefined;
}

function digestFile(tree: FileTree | undefined, path: string): string | undefined {
  const bytes = tree?.read(path);
  return bytes && sha256(bytes);
}
