import type { Lab } from '../../config/lab.ts';
import { flatMapAsync } from '../../util/async-arrays.ts';
import { $, type Change, type CommandChange } from '../../model/change.ts';
import { RefusedError } from '../../model/errors.ts';
import type { HostReader } from '../../model/host.ts';
import type { HostReaders, Task } from '../../model/step.ts';
import { planManagedFile, type ManagedFile } from '../../steps/managed-file.ts';
import { unitJournalArgv, diagnoseWith } from '../../steps/diagnostics.ts';
import { planManagedServicesRemoval } from '../../steps/managed-services.ts';
import { ensureServiceState } from '../../steps/service.ts';
import { task } from '../../steps/task.ts';
import { planUnitFile, unitReloadWaitPolicy } from '../../steps/unit-file.ts';

/** The systemd service that runs a fence device on a host. */
export interface FencingService {
  /** The name used in step titles: `the fence daemon`. */
  readonly displayName: string;
  /** The service's programs and config files. */
  readonly files: readonly ManagedFile[];
  readonly unit: string;
  /** The path of the unit file or drop-in. */
  readonly unitFile: string;
  readonly unitText: (host: HostReader) => Promise<string>;
  /** The startup timeout. Default: 30 s. */
  readonly timeoutMs?: number;
}

/** Writes the service's programs and config files. */
export const ensureFencingFiles = (lab: Lab, { displayName, files }: FencingService): Task =>
  task({ title: `Write the files for ${displayName}` }, (readers) =>
    flatMapAsync(files, (file) => planManagedFile(readers, lab, file)),
  );

/** Writes the service's unit file. */
export const ensureFencingUnit = (lab: Lab, { displayName, unit, unitFile, unitText }: FencingService): Task =>
  task(
    { title: `Write the systemd unit for ${displayName}`, waitPolicy: unitReloadWaitPolicy(unit) },
    async (readers) => planUnitFile(readers, lab, { unit, path: unitFile, text: await unitText(readers.host) }),
  );

/** Starts the service, or restarts it if the fencing key or any of its files has changed. */
export function ensureFencingServiceStarted(lab: Lab, fencingService: FencingService, start: CommandChange): Task {
  const { displayName, files, unit, unitFile, timeoutMs = 30_000 } = fencingService;
  const waitPolicy = { timeoutMs, diagnose: diagnoseWith(unitJournalArgv(unit)) };
  const staleAfter = [...files.map(({ path }) => path), unitFile, lab.fencing.key];
  return ensureServiceState({ title: `Start ${displayName}`, waitPolicy }, start, staleAfter);
}

/** Checks whether a service's files and unit match lab.yaml. If they do not, restarting it would not repair it. */
export async function isFencingServiceCurrent(
  readers: HostReaders,
  lab: Lab,
  service: FencingService,
): Promise<boolean> {
  try {
    const tasks = [ensureFencingFiles(lab, service), ensureFencingUnit(lab, service)];
    return (await flatMapAsync(tasks, (item) => item.plan(readers))).length === 0;
  } catch (error) {
    // The service's own steps report a conflict.
    if (error instanceof RefusedError) return false;
    throw error;
  }
}

/** Matches the unit files and config files of fence_virtd, of lab's fence daemon and of the emulated devices. */
const fencingPathPattern = /\/(fence_virt|lab-(fence|ipmi|pdu|redfish|virsh)-)/;

/** Deleting a generated file needs no approval, unless it was edited manually. */
const withoutRoutineApproval = (change: Change): Change =>
  change.is === 'command' && change.destroys === change.argv.at(-1) ? { ...change, destroys: undefined } : change;

/**
 * Stops and removes the lab's fence services that an edit to lab.yaml has replaced. Emulated devices share their
 * addresses, and release them when they stop, so the remaining services are then restarted.
 */
export function ensureFormerFencingServicesRemoved(lab: Lab, services: readonly FencingService[]): Task {
  const current = services.flatMap(({ files, unitFile }) => [unitFile, ...files.map(({ path }) => path)]);
  const isFormer = (path: string) => fencingPathPattern.test(path) && !current.includes(path);
  return task({ title: 'Remove fence daemons that are no longer used' }, async ({ host }) => {
    const removals = await planManagedServicesRemoval(host, lab.name, isFormer);
    if (removals.length === 0) return [];
    return [...removals.map(withoutRoutineApproval), ...services.map(({ unit }) => $`systemctl restart ${unit}`)];
  });
}
