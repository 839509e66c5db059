import type { ViolationCategory } from './violation.ts';

/** A fact that helps to explain a violation. It is collected on the failing node before anything is repaired. */
export type FailureEvidence =
  /** An explanation from the scheduler, the fencer or a configuration check. */
  | { readonly type: 'cluster'; readonly detail: string }
  /** The sockets (`ADDRESS:PORT`) of a server that does not listen on its endpoint. */
  | { readonly type: 'sockets'; readonly node: string; readonly server: string; readonly sockets: readonly string[] }
  /** The server listens on its endpoint, but these firewall rules drop or reject packets. */
  | { readonly type: 'firewall'; readonly node: string; readonly rules: readonly string[] }
  /** How the failing node's files differ from a working node's. */
  | {
      readonly type: 'files';
      readonly node: string;
      readonly workingNode: string;
      readonly difference: 'missing' | 'different' | 'extra';
      readonly paths: readonly string[];
    }
  /** The service wrote to a node's own disk. `mountPoints` are the filesystems that move with the service. */
  | {
      readonly type: 'local-data';
      readonly node: string;
      readonly directory: string;
      readonly mountPoints: readonly string[];
    }
  /** The resource is a unit that only starts and stops its `parts`. */
  | { readonly type: 'wrapper-unit'; readonly unit: string; readonly parts: readonly string[] }
  /** A line from the failing server's log. `file` is omitted for the journal. */
  | { readonly type: 'log'; readonly node: string; readonly file?: string; readonly line: string }
  /**
   * An error that a server logged `count` times. `isOngoing` is set if it went on after the cluster had recovered, so
   * it is no consequence of the fault.
   */
  | {
      readonly type: 'repeated-error';
      readonly node: string;
      readonly line: string;
      readonly count: number;
      readonly isOngoing: boolean;
    }
  /** A source of evidence could not be read. */
  | { readonly type: 'unavailable'; readonly source: string; readonly reason: string };

/** Evidence, keyed by the category of the violations that it explains. */
export type EvidenceByCategory = Partial<Readonly<Record<ViolationCategory, readonly FailureEvidence[]>>>;

/** Checks whether evidence can show why something failed, rather than something that is merely unusual. */
export const isConclusive = (evidence: FailureEvidence): boolean =>
  evidence.type === 'repeated-error'
    ? evidence.isOngoing
    : evidence.type !== 'files' && evidence.type !== 'unavailable';
