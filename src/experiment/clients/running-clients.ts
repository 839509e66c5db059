import type { Clients } from '../../report/data.ts';
import type { Operation } from './start-clients.ts';

/** The programs of the user while they write and read. */
export interface RunningClients {
  /** In milliseconds since 1970. The times of their requests count from here. */
  readonly began: number;
  /** What the clients saw until now, for the picture. */
  readonly seen: () => Clients;
  /**
   * Waits until a read is answered, or until that takes too long.
   * @returns all requests, with that read as the last one
   * @throws Interrupted
   */
  readonly readAll: () => Promise<readonly Operation[]>;
  /** Ends the clients, and then does the same as `readAll`. */
  readonly stop: () => Promise<readonly Operation[]>;
  /** Ends the clients without a last read. */
  readonly halt: () => Promise<void>;
  /** One sentence about all requests. */
  readonly summary: () => string;
}
