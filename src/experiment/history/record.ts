import type { LoggedClusterEvent } from './events.ts';
import type { FaultHistory } from './fault-history.ts';
import type { FailureEvidence } from './evidence.ts';
import type { Violation, ViolationType } from './violation.ts';
import type { FailoverSettings } from './cluster-state.ts';

/* The input to the policy. `lab check` saves it as recording.json, from which its verdicts can be reproduced. */

/** A single configuration edit that fixes a failure. */
export interface SuggestedFix {
  readonly message: string;
  /** Where to edit, such as `resources.xml:31`. Undefined for additions and for elements not in the user's file. */
  readonly location?: string;
  /** The scenario that passed with this edit on a copy of the cluster. Undefined if the fix is only predicted. */
  readonly verifiedWith?: string;
}

/** What was observed in one scenario. It contains no verdict. */
export interface ScenarioRecord {
  /** The service's ID, a primitive's ID for an agent scenario, or `cluster`. */
  readonly resource: string;
  /** The scenario name, as accepted by `--only`. */
  readonly scenario: string;
  /** The behaviour under test. Omitted for the checks that inject no fault. */
  readonly subject?: string;
  /** The document that the rule is based on. */
  readonly source: string;
  /** The start (`from`) and end (`to`), in epoch milliseconds. */
  readonly from: number;
  readonly to: number;
  /** The simpler scenarios whose steps this one includes. */
  readonly buildsOn?: readonly string[];
  /** Set if the scenario was not run, because it would have repeated the failure of the named scenario. */
  readonly skippedAfter?: string;
  /** Set if not all of the scenario's faults could be injected. It can then fail, but not pass. */
  readonly isCutShort?: boolean;
  /** One history per injected fault. */
  readonly histories?: readonly FaultHistory[];
  /** What the cluster logged during the scenario, sorted by time. It divides an outage into phases. */
  readonly events?: readonly LoggedClusterEvent[];
  readonly settings?: FailoverSettings;
  /** The violations that need no history, such as those from agent tests and configuration checks. */
  readonly violations?: readonly Violation[];
  /** The evidence for `violations`. */
  readonly evidence?: readonly FailureEvidence[];
  readonly fix?: SuggestedFix;
  /** The usual remedy if the service does not survive the fault. */
  readonly hint?: string;
  /** The command that repeats this scenario. */
  readonly rerun?: string;
}

/** Downgrades one type of violation to a warning. */
export interface Exemption {
  readonly type: ViolationType;
  /** Restricts the exemption to one scenario. */
  readonly scenario?: string;
  /** Restricts the exemption to one resource. */
  readonly resource?: string;
  readonly reason: string;
}

/** What the policy needs to know besides the records. */
export interface PolicySettings {
  readonly exemptions: readonly Exemption[];
  /** The IDs of the primitives whose agents were installed from a package. */
  readonly packagedAgentIds: readonly string[];
}

/** Everything that a run of `lab check` observed. */
export interface CheckRecording extends PolicySettings {
  /** In reporting order. */
  readonly records: readonly ScenarioRecord[];
  /** Whether the scheduler made any predictions. */
  readonly hasPredicted?: boolean;
  /** The error that aborted the run, if any. */
  readonly error?: string;
}
