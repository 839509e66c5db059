import { mkdirSync, readdirSync } from 'node:fs';
import { release } from 'node:os';
import { join } from 'node:path';
import { withLabContext } from '../../labs/open.ts';
import { emitNotice, type Session, awaitWithProgress } from '../../labs/session.ts';
import {
  invalidInput,
  getErrorMessage,
  ClusterStartError,
  RunFailedError,
  formatErrorWithCauses,
} from '../../model/errors.ts';
import type { HostName } from '../../model/host.ts';
import { version } from '../../util/version.ts';
import { collectDiagnosticFiles } from '../observer/logs/logs.ts';
import { createReportManifest, hasReportManifest, writeTrackedFile } from '../report/manifest.ts';
import { createReportDirectory } from '../report/reports.ts';
import { renderSharedLabFile } from '../report/lab-file.ts';
import type { LabContext } from '../../labs/context.ts';

/* Saves everything needed for a bug report to one directory. */

/**
 * Creates the directory for `lab logs --output`.
 * @throws InvalidInputError if it contains unrelated files that could be overwritten
 */
export function prepareLogsDirectory(directory: string): void {
  try {
    mkdirSync(directory, { recursive: true });
    if (readdirSync(directory).length === 0) createReportManifest(directory);
  } catch (error) {
    throw invalidInput('--output', `cannot write to directory "${directory}": ${getErrorMessage(error)}`);
  }
  if (!hasReportManifest(directory))
    throw invalidInput(
      '--output',
      `directory "${directory}" contains unrelated files; specify a new or empty directory`,
    );
}

/**
 * Writes lab.yaml, version information and logs to a directory.
 * @param names - the hosts and guests to include; defaults to all
 */
export async function saveLogBundle(
  context: LabContext,
  directory: string,
  names?: readonly HostName[],
): Promise<void> {
  const { session, lab, place } = context;
  const files = await awaitWithProgress(session, () => 'saving logs', collectDiagnosticFiles(context, names));
  // If the copy were named lab.yaml, commands run in this directory would mistake it for a lab.
  files.set('lab-yaml.txt', renderSharedLabFile(lab.source));
  files.set('versions.txt', `lab ${version}\nNode ${process.version}\nLinux ${release()}\n${lab.hypervisor}\n`);
  const write = (name: string, text: string) => {
    if (text !== '') writeTrackedFile(join(directory, name), text);
  };
  for (const [name, text] of files) write(name, text);
  for (const [name, text] of await place.readLogs()) write(name, text);
}

/** Awaits an operation that starts the lab. If the lab fails to start, saves its logs to lab-report/lab-up. */
export async function saveLogsOnStartFailure<T>(session: Session, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    if (error instanceof ClusterStartError || (error instanceof RunFailedError && !error.isRefusal))
      await withLabContext(session, (context) => reportFailure(context, error)).catch((saveError: unknown) =>
        emitNotice(session, `cannot save the logs: ${getErrorMessage(saveError)}`),
      );
    throw error;
  }
}

async function reportFailure(context: LabContext, error: Error): Promise<void> {
  if (!context.place.capabilities.hasRealGuests) return;
  const directory = createReportDirectory('lab-up');
  writeTrackedFile(join(directory, 'failure.txt'), `${formatErrorWithCauses(error)}\n`);
  await saveLogBundle(context, directory);
  emitNotice(context.session, `logs saved to ${directory}`);
}
