import type { Host } from '../../../model/host.ts';
import { flatMapAsync } from '../../../util/async-arrays.ts';
import { runOrThrow } from '../../../util/run-or-throw.ts';
import { parseWrapperUnit, showWrapperArgv } from '../blind-spots.ts';
import type { FailureEvidence } from '../../history/evidence.ts';

/**
 * Finds the units that only wrap others. Their state says nothing about the server, which misleads the cluster.
 * @throws LabError
 */
export const readWrapperEvidence = (node: Host, units: readonly string[]): Promise<readonly FailureEvidence[]> =>
  flatMapAsync(units, async (unit) => {
    const wrapper = parseWrapperUnit(unit, (await runOrThrow(node, showWrapperArgv(unit))).stdout);
    return wrapper?.parts.length ? [{ type: 'wrapper-unit', ...wrapper } as const] : [];
  });
