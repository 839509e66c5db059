import type { ScriptResult, GuestScriptRunner } from '../clusters/inspection.ts';
import { PersistentShell } from '../../hosts/shell.ts';
import { CommandHungError, UnreachableError } from '../../model/errors.ts';
import { formatElapsed } from '../../util/text.ts';
import type { LabContext } from '../../labs/context.ts';

/** The combined timeout for all scripts in one call, on an idle machine. */
const baseTimeoutMs = 30_000;

/**
 * Returns the timeout multiplier. A sandbox's is at least 3 to allow for emulation, which containers do not need.
 */
export async function getObserverTimeoutScale(context: LabContext): Promise<number> {
  const scale = await context.timeoutScale();
  return context.lab.guestCapabilities.mayStall ? scale : Math.max(1, scale / 3);
}

/** The observer's private shell on a guest or host. If it hangs, it does not block any other reads. */
export class DedicatedShell implements GuestScriptRunner {
  readonly name: string;
  readonly #context: LabContext;
  #shell: PersistentShell | undefined;

  constructor(context: LabContext, name: string) {
    this.name = name;
    this.#context = context;
  }

  get isOpen(): boolean {
    return this.#shell?.ended === false;
  }

  readonly timeoutScale = (): Promise<number> => getObserverTimeoutScale(this.#context);

  async run(scripts: readonly string[]): Promise<readonly ScriptResult[]> {
    if (!this.#shell || !this.isOpen)
      this.#shell = new PersistentShell(await this.#context.hosts.argv(this.name, ['sh'], false), this.name);
    const shell = this.#shell;
    const timeoutMs = baseTimeoutMs * (await this.timeoutScale());
    const results: ScriptResult[] = [];
    try {
      await shell.read(scripts, timeoutMs, ({ code, stdout, stderr }) =>
        results.push({ code, stdout: String(stdout), stderr }),
      );
    } catch (error) {
      // The original message includes the script, which may contain a resource's password.
      throw error instanceof CommandHungError
        ? new UnreachableError(this.name, `no response within ${formatElapsed(timeoutMs)}`)
        : error;
    }
    return results;
  }

  close(): void {
    this.#shell?.close();
  }
}
