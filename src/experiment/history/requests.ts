/** A client request that either writes one number (`add`) or reads all numbers (`read`). */
export interface ClientOperation {
  readonly f: 'add' | 'read';
  readonly numbers: readonly number[];
  /** The request's start (`from`) and end (`to`), in milliseconds since the clients started. */
  readonly from: number;
  readonly to: number;
  /** Whether the service responded. An unacknowledged write may still have succeeded. */
  readonly answered: boolean;
  /** The service instance that acknowledged a write. Empty if the client program does not print it. */
  readonly instance: string;
  /** Why the request failed. Version 2.0 recorded this only for writes, in `instance`. */
  readonly error?: string;
}

/** The part of a request or connection attempt that shows whether the service was available. */
export type TimedRequest = Pick<ClientOperation, 'from' | 'to' | 'answered'>;

/** The requests of the user's clients, from before the fault to the final read. */
export interface ClientHistory {
  readonly operations: readonly ClientOperation[];
  readonly maxDowntimeMs: number;
  /** When the clients started. Request times count from it. Missing from the recordings of version 2.0. */
  readonly began?: number;
}

/** The TCP connections that `lab` opens to a service that has no clients. */
export interface ProbeHistory {
  /** For example, `192.168.77.100:80`. */
  readonly endpoints: readonly string[];
  /** Sorted by end time. */
  readonly attempts: readonly TimedRequest[];
  readonly maxDowntimeMs: number;
  /** When the probe started. The attempts' times count from it. */
  readonly began: number;
}

/** Returns the writes that the service acknowledged. */
export const listAcknowledgedWrites = (operations: readonly ClientOperation[]) =>
  operations.filter(({ f, answered }) => f === 'add' && answered);

/** Returns the reads that received a response. */
export const listSuccessfulReads = (operations: readonly ClientOperation[]) =>
  operations.filter(({ f, answered }) => f === 'read' && answered);
