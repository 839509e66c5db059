/* The requests of the user's clients and of the probe. */

/** The part of a request or connection attempt that shows whether the service was available. */
export interface TimedRequest {
  /** The request's start (`from`) and end (`to`), in milliseconds since the clients or the probe started. */
  readonly from: number;
  readonly to: number;
  /** Whether the service responded. An unacknowledged write may still have succeeded. */
  readonly answered: boolean;
  /** Why a client's request failed. */
  readonly error?: string;
}

/** A client request that either writes one number (`add`) or reads all numbers (`read`). */
export interface ClientOperation extends TimedRequest {
  readonly f: 'add' | 'read';
  /** A read has only the numbers that the same clients wrote. */
  readonly numbers: readonly number[];
  /** The ID of the service instance that acknowledged a write. Empty if the client program printed none. */
  readonly instance: string;
}

/** The requests of the user's clients, from before the fault to the final read. */
export interface ClientHistory {
  /** Sorted by end time. */
  readonly operations: readonly ClientOperation[];
  /**
   * The numbers that the same clients stored during earlier faults. All were acknowledged before the first read in
   * `operations` began, so every read must return them.
   */
  readonly earlierWrites?: readonly number[];
  readonly maxDowntimeMs: number;
  /** When the clients started, in epoch milliseconds. */
  readonly began: number;
}

/** A TCP connection that the probe opened to an endpoint, such as `192.168.77.100:80`. */
export interface ProbeAttempt extends TimedRequest {
  readonly endpoint: string;
}

/** The TCP connections that `lab` opens to a service that has no clients. */
export interface ProbeHistory {
  /** Sorted by end time. */
  readonly attempts: readonly ProbeAttempt[];
  readonly maxDowntimeMs: number;
  /** When the probe started, in epoch milliseconds. */
  readonly began: number;
  /** Set if the probe stopped early, so that the attempts are incomplete. */
  readonly hasStopped?: true;
}

/** The requests that measured a service. */
export interface RecordedRequests {
  readonly clients?: ClientHistory;
  readonly probe?: ProbeHistory;
  /** The share of that time in which tasks waited for a CPU on the guests' machine, from 0 to 1, if it is known. */
  readonly cpuPressure?: number;
}

/** Requests of one kind. Streams are never merged, because the successes in one would hide the failures in another. */
export interface RequestStream {
  /** `writes`, `reads` or a probed endpoint. */
  readonly name: string;
  /** Sorted by end time, in epoch milliseconds. */
  readonly requests: readonly TimedRequest[];
  readonly maxDowntimeMs: number;
}

/** Splits requests into the writes, the reads and one stream for each probed endpoint. None of them is empty. */
export function listRequestStreams({ clients, probe }: RecordedRequests): readonly RequestStream[] {
  const streams = new Map<string, RequestStream & { requests: TimedRequest[] }>();
  const add = (name: string, request: TimedRequest, { began, maxDowntimeMs }: ClientHistory | ProbeHistory) => {
    const { from, to, answered, error } = request;
    const stream = streams.get(name) ?? { name, requests: [], maxDowntimeMs };
    stream.requests.push({ from: began + from, to: began + to, answered, error });
    streams.set(name, stream);
  };
  clients?.operations.forEach((operation) => add(operation.f === 'add' ? 'writes' : 'reads', operation, clients));
  probe?.attempts.forEach((attempt) => add(attempt.endpoint, attempt, probe));
  return [...streams.values()];
}

/** Returns the writes that the service acknowledged. */
export const listAcknowledgedWrites = (operations: readonly ClientOperation[]) =>
  operations.filter(({ f, answered }) => f === 'add' && answered);

/** Returns the reads that received a response. */
export const listSuccessfulReads = (operations: readonly ClientOperation[]) =>
  operations.filter(({ f, answered }) => f === 'read' && answered);

/** How many requests must succeed in a row to end an outage. A round-robin balancer reaches a dead backend by then. */
export const minSteadySuccesses = 10;
