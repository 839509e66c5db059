import type { NodesOnlyLab } from '../../config/nodes.ts';
import { keepsQuorumWithout } from '../../drivers/clusters/quorum.ts';
import { createCrashScenario, type faultNameByCrashMethod } from './scenarios/crash.ts';
import { createCutLinkScenario } from './scenarios/cut-link.ts';
import { createFenceRequestScenario } from './scenarios/fence-request.ts';
import { createFenceRaceScenario } from './scenarios/partition.ts';
import { createFenceTestInputError, type FenceScenario } from './fence-scenario.ts';
import { advise, labCommand, labUp } from '../../model/hint.ts';

/** The `lab fence-test` options that select a live scenario and control how it fences. */
export interface FenceScenarioOptions {
  readonly real?: string;
  readonly off?: boolean;
  readonly direct?: boolean;
  readonly crash?: string;
  readonly by?: keyof typeof faultNameByCrashMethod;
  readonly partition?: boolean;
  readonly cutLink?: string;
}

const scenarioOptionNames = ['real', 'crash', 'partition', 'cutLink'] as const;

/**
 * Returns whether the options select a live test, which really fences a guest.
 * @throws InvalidInputError if the options conflict
 */
export function isLiveFenceTestRequested(options: FenceScenarioOptions): boolean {
  const { real, off, direct, crash: crashed, by } = options;
  const chosen = scenarioOptionNames.filter((name) => options[name] !== undefined);
  // --off and --direct need --real, and --by needs --crash.
  const hasOrphanedOption = ((off || direct) && real === undefined) || (by && crashed === undefined);
  if (chosen.length <= 1 && !hasOrphanedOption) return chosen.length === 1;
  throw createFenceTestInputError(
    'invalid combination of options; specify exactly one of --real, --crash, --partition or --cut-link',
    '--off and --direct require --real GUEST; --by requires --crash GUEST',
  );
}

/**
 * Returns the scenario that the options select.
 * @throws InvalidInputError
 */
export function selectFenceScenario(lab: NodesOnlyLab, options: FenceScenarioOptions): FenceScenario {
  const [removedGuest] = lab.leaving;
  if (removedGuest)
    throw createFenceTestInputError(
      `${removedGuest.name} was removed from lab.yaml but still exists`,
      advise('to remove it, run: ', labUp),
    );
  if (options.partition) return createFenceRaceScenario(lab);
  if (options.cutLink !== undefined) return createCutLinkScenario(lab, options.cutLink);
  const request = { operation: options.off ? 'off' : 'reboot', direct: options.direct === true } as const;
  const scenario =
    options.crash === undefined
      ? createFenceRequestScenario(lab, options.real ?? '', request)
      : createCrashScenario(lab, options.crash, options.by ?? 'panic');
  const { victim, survivor } = scenario;
  if (victim && !keepsQuorumWithout(lab, victim))
    throw createFenceTestInputError(
      `${survivor.name} would lose quorum without ${victim.name}, which cluster.auto_tie_breaker favours`,
      advise('to fence the other node instead, run: ', labCommand('fence-test', '--real', survivor.name)),
    );
  return scenario;
}
