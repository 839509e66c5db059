import { type ClientOptions, resolveClientConfig } from '../clients/client-options.ts';
import type { CheckListener, CheckRunOptions } from './check-run.ts';
import type { MeasurementOptions } from '../run/measurement.ts';
import { type Lab, getGuestByName } from '../../config/lab.ts';
import { listScenarioNames } from './scenarios/all.ts';
import { invalidInput } from '../../model/errors.ts';
import { acceptableViolationTypes } from '../history/violation.ts';
import type { Session } from '../../labs/session.ts';
import { loadLabConfig } from '../../labs/lab-file.ts';
import { getClusterInspector } from '../observer/cluster-under-test.ts';
import { prepareReportsDirectory } from '../report/reports.ts';

export interface LabCheckOptions extends ClientOptions, CheckListener, Omit<CheckRunOptions, keyof MeasurementOptions> {
  /** The IDs of the groups, clones and primitives to test. If empty, all user-defined resources are tested. */
  readonly resources: readonly string[];
  /** Where to write the results as JUnit XML. */
  readonly junit?: string;
  /** Approves the prompts from `lab up`, and allows the check on hosts that cannot be restored afterwards. */
  readonly yes?: boolean;
  /** How many clusters run scenarios in parallel. Defaults to as many as the machine can handle. */
  readonly jobs?: number;
  /** The command that repeats the run, shown in the report. */
  readonly command: string;
}

/**
 * Checks that each key of `cluster.accept` names a known scenario, a violation or both.
 * @throws InvalidInputError
 */
export function assertValidAcceptedRisks(lab: Lab): void {
  const scenarios = listScenarioNames(lab);
  const assertKnown = (kind: string, name: string, known: readonly string[]) => {
    if (!known.includes(name))
      throw invalidInput(
        'cluster.accept in lab.yaml',
        `unknown ${kind} "${name}"; expected one of: ${known.join(', ')}`,
      );
  };
  for (const key of Object.keys(lab.cluster.accept ?? {})) {
    const [name = '', ...prefix] = key.split('/').toReversed();
    if (prefix.length > 0) assertKnown('scenario', prefix.toReversed().join('/'), scenarios);
    if (prefix.length > 0 || !scenarios.includes(name)) assertKnown('violation', name, acceptableViolationTypes);
  }
}

/**
 * Rejects what is wrong with the options and lab.yaml before anything is started.
 * @throws InvalidInputError
 */
export function validateCheckOptions(session: Session, options: LabCheckOptions): void {
  const lab = loadLabConfig(session);
  const scenarios = listScenarioNames(lab);
  const unknown = options.only?.find((name) => !scenarios.includes(name));
  if (unknown !== undefined)
    throw invalidInput('--only', `unknown scenario "${unknown}"; available scenarios: ${scenarios.join(', ')}`);
  getClusterInspector(lab, 'lab check');
  assertValidAcceptedRisks(lab);
  if (options.on !== undefined) getGuestByName(lab, options.on, 'node');
  resolveClientConfig(lab, options);
  prepareReportsDirectory(['check']);
}
