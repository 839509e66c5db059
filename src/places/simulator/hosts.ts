import { LabError, UnreachableError } from '../../model/errors.ts';
import type { Argv, HostName, HostPool, Lock } from '../../model/host.ts';
import { localChannel } from '../../hosts/channel.ts';
import { hypervisorHostNames, SimulatedHost } from './host.ts';
import { rebootDom0 } from './power.ts';
import type { SimulatorOptions } from './options.ts';
import { NotAllowedError } from './red-hat/assert-allowed.ts';
import { SimulatedWorld } from './world.ts';
import { WorldStore } from './world-store.ts';
import { runToExit } from '../../util/run-or-throw.ts';

/** Guests cannot have these names, because the state directory already uses them. */
const reservedNames = [...hypervisorHostNames, 'images', 'local'];

/** Extracts the command from a `bash` or `sh -c` invocation, because simulated machines have no shell. */
function stripShell(argv: Argv): readonly string[] | undefined {
  const [program, , line = '', , ...words] = argv;
  if (program === 'bash') return argv.at(-1)?.split(' ');
  if (program !== 'sh') return argv;
  return words.length > 0 ? words : line.split(' ');
}

/** Converts an error to the result of the user's command. Like ssh, exits with 255 if a guest is unreachable. */
function toUserResult(error: unknown) {
  if (error instanceof NotAllowedError) return { stdout: '', stderr: '', ...error.result };
  if (!(error instanceof UnreachableError)) throw error;
  return { code: 255, stdout: '', stderr: `${error.message}\n` };
}

/** A lab's machines on a simulated host, which `seedSimulatedHost` must have created. */
export class SimulatedHosts implements HostPool {
  readonly #options: Omit<SimulatorOptions, 'guests'> & { guests: SimulatorOptions['guests'] };
  readonly #hosts = new Map<HostName, SimulatedHost>();
  readonly #store: WorldStore;
  readonly #locks: Promise<Lock>[] = [];

  constructor(options: SimulatorOptions) {
    const clash = options.guests.find(({ name }) => reservedNames.includes(name));
    if (clash)
      throw new LabError(`guest name "${clash.name}" is reserved by the simulator`, 'rename the guest in lab.yaml');
    this.#options = { ...options };
    this.#store = new WorldStore(this.#options);
  }

  /** Replaces the guests from lab.yaml with the fully resolved ones. */
  setGuests(guests: SimulatorOptions['guests']): void {
    this.#options.guests = guests;
  }

  host(name: HostName): SimulatedHost {
    let host = this.#hosts.get(name);
    if (!host) {
      host = new SimulatedHost(name, this.#options, this.#store);
      this.#hosts.set(name, host);
    }
    return host;
  }

  async forget(): Promise<void> {}

  /** Locks the file in the machine's tree with a real kernel lock. */
  async lock(
    name: HostName,
    path: string,
    owner: string,
    onWait: (message: string) => void,
    keys?: readonly string[],
  ): Promise<Lock> {
    const { acquireHostLock } = await import('../../hosts/lock.ts');
    const lock = acquireHostLock(localChannel, name, { path: this.#lockFile(name, path), owner, onWait, keys });
    this.#locks.push(lock);
    return lock;
  }

  async lockHolder(name: HostName, path: string): Promise<string | undefined> {
    const { ShellHost } = await import('../../hosts/shell-host.ts');
    const machine = new ShellHost(name, async () => localChannel);
    try {
      return await machine.lockHolder(this.#lockFile(name, path));
    } finally {
      await machine.close();
    }
  }

  #lockFile(name: HostName, path: string): string {
    const world = new SimulatedWorld(this.#options, false);
    return (name === 'local' ? world.local : world.dom0).tree.realPath(path);
  }

  kill(): void {
    for (const host of this.#hosts.values()) host.kill();
  }

  /** Power-cycles dom0. Used by tests. */
  reboot(): void {
    rebootDom0(this.#options);
  }

  /** Runs the command immediately, since no other process can. The returned argv only replays the result. */
  async argv(name: HostName, argv: Argv, tty: boolean): Promise<Argv> {
    if (tty)
      throw new LabError(
        `cannot open an interactive session on ${name} because it is simulated`,
        'specify a command, and omit --tty',
      );
    const plain = stripShell(argv);
    const { code, stdout, stderr } = await runToExit(this.host(name), plain as unknown as Argv).catch(toUserResult);
    const note = code === 127 ? `lab: ${name} is simulated and supports only the commands that lab itself uses\n` : '';
    return ['sh', '-c', 'printf %s "$1"; printf %s "$2" >&2; exit "$3"', 'sh', stdout, stderr + note, String(code)];
  }

  /** Returns the number of read batches and commands sent to each host. */
  roundTrips(): Readonly<Record<HostName, number>> {
    return Object.fromEntries([...this.#hosts].map(([name, { roundTrips }]) => [name, roundTrips]));
  }

  async close(): Promise<void> {
    for (const lock of this.#locks) await (await lock.catch(() => undefined))?.release();
  }
}
