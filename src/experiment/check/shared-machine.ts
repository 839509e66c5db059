import { randomUUID } from 'node:crypto';

/** Lets the clusters of one check work side by side, except while one of them needs the machine to itself. */
export class SharedMachine {
  /** Whether the check has worker clusters. */
  hasWorkers = false;
  readonly #lockName = randomUUID();

  /** Runs work that may load the machine. It must not call `runAlone` or `runShared` itself. */
  runShared<T>(work: () => Promise<T>): Promise<T> {
    return navigator.locks.request(this.#lockName, { mode: 'shared' }, work);
  }

  /** Runs `work` once all other work has finished, and holds back any that follows. */
  runAlone<T>(work: () => Promise<T>): Promise<T> {
    return navigator.locks.request(this.#lockName, work);
  }
}
