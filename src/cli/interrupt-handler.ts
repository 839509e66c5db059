import { setMaxListeners } from 'node:events';
import { InterruptedError } from '../model/errors.ts';
import { terminationSignals, addSignalHandler, closeStdioOnExit } from './exit.ts';

/** After SIGTERM, how long cleanup such as a snapshot restore may go on, and when lab exits regardless. */
const cleanupMs = 20_000;
const exitMs = 27_000;

interface InterruptCallbacks {
  readonly notify: (message: string) => void;
  readonly isInRun: () => boolean;
  /** Called just before exiting without waiting for the work to stop. */
  readonly onEarlyExit: () => void;
}

/**
 * Translates process signals into a session's two AbortSignals. SIGHUP counts as Ctrl-C.
 * During a run, the first Ctrl-C lets running steps finish but starts no new ones. The second cancels the running
 * commands, and verification steps undo their changes. The third exits immediately.
 * Outside a run, the second Ctrl-C exits. If `listen` is not active, any signal does.
 * CI runners send a single SIGTERM, so that goes through the stages by itself, within 30 s.
 */
export class InterruptHandler {
  readonly #gracefulStop = new AbortController();
  readonly #forcedStop = new AbortController();
  readonly signal = this.#gracefulStop.signal;
  readonly forceSignal = this.#forcedStop.signal;
  readonly #callbacks: InterruptCallbacks;
  #listeners = 0;
  #isTerminating = false;
  #stopListening = () => {};

  constructor(callbacks: InterruptCallbacks) {
    this.#callbacks = callbacks;
    // Every test and client adds a listener.
    setMaxListeners(0, this.signal, this.forceSignal);
  }

  /** Handles signals until the returned function is called. Calls may be nested. */
  listen(): () => void {
    if (this.#listeners++ === 0)
      this.#stopListening = addSignalHandler(terminationSignals, (name) =>
        name === 'SIGTERM' ? this.#terminate() : this.#interrupt(name),
      );
    return () => {
      if (--this.#listeners === 0) this.#stopListening();
    };
  }

  #interrupt(name: NodeJS.Signals): void {
    const { notify, isInRun } = this.#callbacks;
    if (name === 'SIGHUP') closeStdioOnExit();
    const lastStage = isInRun() ? this.forceSignal : this.signal;
    if (lastStage.aborted) {
      this.#exit();
      return;
    }
    if (!isInRun()) notify('stopping; press Ctrl-C again to exit immediately');
    else if (this.signal.aborted) notify('interrupting the running steps; press Ctrl-C again to exit immediately');
    else notify('waiting for running steps to finish; press Ctrl-C again to interrupt them');
    abort(this.signal.aborted ? this.#forcedStop : this.#gracefulStop);
  }

  #terminate(): void {
    // The signal arrives twice if it is sent to a process group whose leader, such as npm, forwards it.
    if (this.#isTerminating) return;
    this.#isTerminating = true;
    this.#callbacks.notify('received SIGTERM; stopping within 30 s');
    abort(this.#gracefulStop);
    // A run has nothing to clean up, since it can be resumed.
    setTimeout(() => abort(this.#forcedStop), this.#callbacks.isInRun() ? 0 : cleanupMs).unref();
    setTimeout(() => this.#exit(), exitMs).unref();
  }

  #exit(): void {
    abort(this.#forcedStop);
    this.#callbacks.onEarlyExit();
    // Let the cancellation start the processes that stop the running commands. They outlive lab.
    setImmediate(() => process.exit(130));
  }
}

const abort = (controller: AbortController) => controller.abort(new InterruptedError('interrupted'));
