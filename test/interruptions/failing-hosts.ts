import { repeatReadIfKilled } from '../../src/hosts/killed-reads.ts';
import { UnreachableError } from '../../src/model/errors.ts';
import type {
  Argv,
  FileReader,
  Host,
  HostPool,
  CommandOutcome,
  CommandResult,
  CommandOptions,
} from '../../src/model/host.ts';
import { CommandAbortedError } from '../../src/places/simulator/command-aborted-error.ts';
import { wrapHosts } from '../../src/places/simulator/wrap-hosts.ts';
import { assertExited, assertSucceeded } from '../../src/util/run-or-throw.ts';

/** Failures that hit the Nth mutating command, including those of test steps. */
const commandFailures = ['refuse', 'refuse-always', 'crash', 'full', 'drop', 'reboot'] as const;
/** Failures that hit the Nth read. */
const readFailures = ['look', 'look-always', 'look-drop'] as const;

/**
 * The kind of failure, and the 1-based index of the operation that it hits.
 * - `refuse`: the command does nothing and exits with 1. `refuse-always`: so does every retry.
 * - `crash`: the command takes effect, then dies of SIGSEGV.
 * - `full`: the disk is full from the Nth writing command onwards.
 * - `drop`: the command takes effect, then the connection is lost. `reboot`: dom0 also loses power.
 * - `look`: a read returns half its output and exits with 139. `look-always`: so does every retry.
 * - `look-drop`: the connection is lost during a read.
 */
export interface HostInterruption {
  readonly how: (typeof commandFailures | typeof readFailures)[number];
  readonly at: number;
}

/** Parses `HOW:N`. Returns undefined for any other kind of interruption. */
export function parseHostInterruption(text: string | undefined): HostInterruption | undefined {
  const [name, at] = text?.split(':') ?? [];
  const how = [...commandFailures, ...readFailures].find((mode) => mode === name);
  return how && { how, at: Number(at) };
}

const isRead = ({ how }: HostInterruption) => how.startsWith('look');

/** Programs that fail when the disk is full. */
const writers = /^(cp|curl|dd|dpkg|apt-get|install|ln|mke2fs|mkdir|mkfs\.\w+|mmdebstrap|ssh-keygen|write|yum)$/;

const noSpace = 'No space left on device';

/**
 * Wraps hosts so that one command or one read fails as `HostInterruption` describes. All others pass through.
 */
export function createFailingHosts(hosts: HostPool & { reboot?(): void }, interruption: HostInterruption): HostPool {
  const trigger = new Trigger(interruption, () => hosts.reboot?.());
  return wrapHosts(hosts, (host) => createFailingHost(host, trigger));
}

/** Counts commands and reads, and decides which one fails. */
class Trigger {
  readonly #interruption: HostInterruption;
  readonly reboot: () => void;
  #commands = 0;
  #reads = 0;
  /** The key of the failed operation. In the `-always` modes, its retries fail too. */
  #failedKey: string | undefined;
  /** The next read fails, because it uses the same connection. */
  #isDisconnected = false;

  constructor(interruption: HostInterruption, reboot: () => void) {
    this.#interruption = interruption;
    this.reboot = reboot;
  }

  command(key: string, program: string): HostInterruption['how'] | undefined {
    const { how, at } = this.#interruption;
    if (how === 'full') {
      if (!writers.test(program)) return undefined;
      return ++this.#commands >= at ? how : undefined;
    }
    return this.#hit(++this.#commands === at && !isRead(this.#interruption), key);
  }

  read(key: string): HostInterruption['how'] | undefined {
    if (this.#isDisconnected) {
      this.#isDisconnected = false;
      return 'look-drop';
    }
    return this.#hit(++this.#reads === this.#interruption.at && isRead(this.#interruption), key);
  }

  disconnect(): void {
    this.#isDisconnected = true;
  }

  #hit(isTarget: boolean, key: string): HostInterruption['how'] | undefined {
    const { how } = this.#interruption;
    if (isTarget) this.#failedKey = key;
    return isTarget || (how.endsWith('-always') && this.#failedKey === key) ? how : undefined;
  }
}

function createFailingHost(host: Host, trigger: Trigger): Host {
  const { name } = host;
  const readOrFail = async <T>(
    keyParts: readonly string[],
    read: () => Promise<T>,
    onKilled: (value: T) => T,
  ): Promise<T> => {
    const how = trigger.read(JSON.stringify([name, ...keyParts]));
    if (how === undefined) return read();
    if (how === 'look-drop') throw new UnreachableError(name, 'LAB_INTERRUPT: the connection was lost');
    return onKilled(await read());
  };
  const throwKilled = (): never => {
    throw new UnreachableError(name, 'LAB_INTERRUPT: the read was killed');
  };
  const wrapReader = (keyParts: readonly string[], reader: FileReader): FileReader => ({
    readFile: (path) => readOrFail(['file', ...keyParts, path], () => reader.readFile(path), throwKilled),
    stat: (path) => readOrFail(['stat', ...keyParts, path], () => reader.stat(path), throwKilled),
    digest: (path) => readOrFail(['digest', ...keyParts, path], () => reader.digest(path), throwKilled),
    list: (path) => readOrFail(['list', ...keyParts, path], () => reader.list(path), throwKilled),
  });
  return {
    name,
    ...wrapReader([], host),
    disk: (image) => wrapReader(['disk', image], host.disk(image)),
    // A killed command leaves partial output.
    read: (argv) =>
      repeatReadIfKilled(name, () => readOrFail(['read', ...argv], () => host.read(argv), toKilledResult)),
    async run(argv, options = {}) {
      const how = trigger.command(JSON.stringify([name, ...argv]), getProgramName(argv));
      if (how === undefined) return host.run(argv, options);
      return fail(host, trigger, how, argv, options);
    },
    async writeFile(path, bytes, mode, midway) {
      const how = trigger.command(JSON.stringify([name, 'write', path]), 'write');
      if (how === undefined) return host.writeFile(path, bytes, mode, midway);
      const failed = await fail(host, trigger, how, ['write', path], {
        operation: async () => {
          await host.writeFile(path, bytes, mode, midway);
          return { argv: ['write', path], ending: 'exited', code: 0, stdout: '', stderr: '' };
        },
      });
      assertSucceeded(name, assertExited(name, failed));
    },
  };
}

function toKilledResult(result: CommandResult): CommandResult {
  return {
    ...result,
    code: 139,
    stdout: result.stdout.slice(0, result.stdout.length / 2),
    stderr: 'LAB_INTERRUPT: killed',
  };
}

async function fail(
  host: Host,
  trigger: Trigger,
  how: HostInterruption['how'],
  argv: Argv,
  options: CommandOptions & { operation?: () => Promise<CommandOutcome> },
): Promise<CommandOutcome> {
  const createOutput = (stderr: string) => ({ argv, stdout: '', stderr: `LAB_INTERRUPT: ${stderr}` });
  const execute = options.operation ?? (() => host.run(argv, options));
  if (how === 'full') {
    // A command leaves a partial write. `writeFile` is atomic, so it leaves nothing.
    const midway = () => {
      throw new CommandAbortedError(noSpace);
    };
    if (!options.operation) await host.run(argv, { ...options, midway });
    return { ...createOutput(noSpace), ending: 'exited', code: 1 };
  }
  if (how === 'crash') {
    await execute();
    return { ...createOutput('the work was done'), ending: 'signalled', signal: 'SIGSEGV' };
  }
  if (how === 'drop' || how === 'reboot') {
    await execute();
    trigger.disconnect();
    if (how === 'reboot') trigger.reboot();
    const output = createOutput('client_loop: send disconnect: Broken pipe');
    return { ...output, ending: 'lost', reason: 'the connection was lost', stop: async () => true };
  }
  return { ...createOutput('refused'), ending: 'exited', code: 1 };
}

/** Returns the program name, skipping any `env NAME=VALUE…` prefix. */
function getProgramName([program, ...args]: Argv): string {
  const name = program.split('/').at(-1) ?? program;
  if (name !== 'env') return name;
  return args.find((arg) => !arg.includes('=') && !arg.startsWith('-')) ?? name;
}
