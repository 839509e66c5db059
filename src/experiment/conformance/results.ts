/** The verdict on one situation. It is a line of `lab check --json`. */
export interface SituationResult {
  readonly event: 'situation';
  /** The id of a group, a clone or a primitive, as `lab check RESOURCE` takes it. */
  readonly resource: string;
  /** The name of the situation, as `--only` takes it. */
  readonly situation: string;
  readonly verdict: 'ok' | 'failed' | 'warning';
  /** What has happened. Unless the verdict is `ok`, also what was wrong. */
  readonly says: string;
  /** How long the failover took, in milliseconds. Undefined for other situations. */
  readonly failoverMs?: number;
  /** How long the whole situation took, in milliseconds. */
  readonly ms: number;
  /** Where the rule comes from. */
  readonly source: string;
  /** The command that repeats only this situation. Undefined if the verdict is `ok`. */
  readonly again?: string;
}

/** lab begins to check a resource. */
export interface ResourceBegan {
  readonly event: 'resource';
  readonly resource: string;
  /** The primitives in a group or a clone. */
  readonly contains: readonly string[];
  /** What the configuration forbids, with the constraint. */
  readonly forbidden: readonly string[];
}

/** Situations that lab has left out. */
export interface LeftOut {
  readonly what: string;
  readonly why: string;
}

/** Gets what `lab check` finds. */
export interface Listener {
  readonly onResource: (began: ResourceBegan) => void;
  /** Gets what lab does now. */
  readonly onDoing: (text: string) => void;
  readonly onResult: (result: SituationResult) => void;
}
