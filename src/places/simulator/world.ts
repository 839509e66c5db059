import { readFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { assertFormatSupported, migrateSimulatorState, STORED_FORMAT } from '../../config/stored-format.ts';
import type { HostName } from '../../model/host.ts';
import { ImageStore } from './image-store.ts';
import type { SimulatorOptions } from './options.ts';
import type { MachineState, RunningDomain, SimulatorState } from './state.ts';
import { clearDirectoryCache, FileTree } from './file-tree.ts';
import { readSimulatedFaults, type SimulatedFaults } from './simulated-faults.ts';

/** A running host or guest: its files and the state of its services. */
export interface SimulatedMachine {
  readonly name: HostName;
  readonly tree: FileTree;
  readonly state: MachineState;
  /** The domain, if the machine is a guest. */
  readonly running?: RunningDomain;
}

/**
 * A snapshot of all simulated machines. Each command loads it from disk and saves the state atomically. If lab is
 * killed, the command is complete, not started, or partially applied as its handler defines.
 */
export class SimulatedWorld {
  readonly options: SimulatorOptions;
  readonly state: SimulatorState;
  readonly images: ImageStore;
  readonly faults: SimulatedFaults;
  /** False for reads, which compute time-driven changes but do not save them. */
  readonly isWritable: boolean;
  readonly dom0: SimulatedMachine;
  readonly local: SimulatedMachine;
  /** The cache for `withReadCache`. Only a read-only world may use it. */
  readonly readCache = new Map<string, unknown>();

  constructor(options: SimulatorOptions, isWritable: boolean) {
    const { directory } = options;
    clearDirectoryCache();
    this.options = options;
    this.isWritable = isWritable;
    this.state = loadState(directory);
    this.faults = readSimulatedFaults(directory);
    const { dom0, local } = this.state.machines;
    this.dom0 = { name: 'dom0', tree: new FileTree(join(directory, 'dom0'), this.clock), state: dom0 };
    this.local = { name: 'local', tree: new FileTree(join(directory, 'local'), this.clock), state: local };
    this.images = new ImageStore(options, this.state, this.dom0.tree);
    this.#prune();
    if (isWritable) this.#removeTemporaryFiles();
  }

  /** Whether the host runs Xen. Otherwise it runs QEMU. */
  get isXen(): boolean {
    return this.dom0.tree.has('/proc/xen/capabilities');
  }

  /** Whether the host's libvirt has a driver for this URI. */
  hasDriver(uri: string): boolean {
    return uri === 'qemu:///system';
  }

  /** Returns the simulated Unix time in seconds. */
  readonly clock = () => this.state.clock;

  save(): void {
    if (this.isWritable) saveState(this.options.directory, this.state);
  }

  nextPid(): number {
    this.state.lastPid += 7;
    return this.state.lastPid;
  }

  /** Returns the wall-clock time elapsed since a timestamp (in ms), as a multiple of the guest boot time. */
  bootTimesSince(since: number): number {
    return (Date.now() - since) / (this.options.bootTime ?? 400);
  }

  /** Removes temporary files left behind by a killed run. */
  #removeTemporaryFiles(): void {
    const { directory } = this.options;
    for (const name of readdirSync(directory))
      if (/\.\d+\.tmp$/.test(name)) rmSync(join(directory, name), { force: true });
  }

  /** Drops the attributes of deleted files. Completes an interrupted rename if the old name is gone. */
  #prune(): void {
    const { intent, xattrs, gfs2 } = this.state;
    const { tree } = this.dom0;
    if (intent && !tree.has(intent.from)) this.images.recordRename(intent);
    for (const path of Object.keys(gfs2)) if (!tree.has(path)) delete gfs2[path];
    for (const path of Object.keys(xattrs)) if (!tree.has(path)) delete xattrs[path];
  }
}

/** @throws NewerFormatError */
function loadState(directory: string): SimulatorState {
  const path = join(directory, 'state.json');
  const { format = 0, ...state } = JSON.parse(readFileSync(path, 'utf8')) as { format?: number };
  assertFormatSupported(format, path);
  return migrateSimulatorState(state, format) as unknown as SimulatorState;
}

export function saveState(directory: string, state: SimulatorState): void {
  const path = join(directory, 'state.json');
  const temporary = `${path}.${process.pid}.tmp`;
  writeFileSync(temporary, `${JSON.stringify({ format: STORED_FORMAT, ...state }, null, 1)}\n`);
  renameSync(temporary, path);
}
