import { listCrashablePrimitives } from '../../../clusters/services.ts';
import type { ClusterScenario } from '../../scenario.ts';

/** The highest migration-threshold to test, since each crash has to wait for a monitor. */
const maxCrashes = 5;

export const repeatedCrashScenario: ClusterScenario = {
  title: 'repeated crashes',
  message: (guest, moves, primitive) => `${moves} when ${primitive} crashes repeatedly on ${guest}`,
  source: 'Pacemaker Explained, "Moving Resources Due to Failure"',
  targets(service) {
    const limited = listCrashablePrimitives(service).filter(({ threshold }) => threshold !== undefined);
    const ids = limited.flatMap(({ id, threshold = 0 }) => (threshold <= maxCrashes ? id : []));
    // Without a threshold, a crashing resource is not meant to move, so there is nothing to test.
    return ids.length > 0 || limited.length === 0 ? ids : `requires a migration-threshold of ${maxCrashes} or less`;
  },
  buildsOn: ['standby', 'crash'],
  fault: (_guest, _service, primitive) => ['kill-resource', primitive],
  repetitions: (service, primitive) =>
    listCrashablePrimitives(service).find(({ id }) => id === primitive)?.threshold ?? 1,
};
