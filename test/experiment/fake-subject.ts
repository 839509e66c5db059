import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Testbed } from '../../src/experiment/run/run-experiment.ts';
import type { ExperimentReportInput } from '../../src/experiment/report/data.ts';
import type { TimedClusterEvent } from '../../src/experiment/history/events.ts';
import { createTempDirectory } from '../cli/process.ts';

/**
 * Creates a fake cluster whose programs run locally.
 * @param onEnd - receives the runner's report input
 * @returns the subject and its event list, to which tests can append
 */
export function createFakeSubject(
  env: NodeJS.ProcessEnv = {},
  onEnd?: (name: string, input: ExperimentReportInput) => void,
) {
  const reports = join(createTempDirectory(), 'lab-report');
  const events: TimedClusterEvent[] = [];
  const subject: Testbed = {
    environment: () => Promise.resolve({ env: { ...process.env, ...env }, wrap: (argv) => argv }),
    startCpuPressureMeter: () => Promise.resolve(() => Promise.resolve(undefined)),
    record(name) {
      const directory = join(reports, name);
      mkdirSync(directory, { recursive: true });
      const end = (input: ExperimentReportInput) => Promise.resolve(onEnd?.(name, input));
      return Promise.resolve({
        directory,
        began: Date.now(),
        events: () => events,
        loggedEvents: () => [],
        writeReport() {},
        end,
      });
    },
  };
  return { subject, events };
}
