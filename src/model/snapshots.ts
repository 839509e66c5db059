import type { HostName, HostReader } from './host.ts';
import type { Task } from './step.ts';

/** The saved memory and disks of all guests at one point in time. */
export interface Snapshot {
  readonly name: string;
  /** For example, `1.02 GiB`. For a Xen sandbox, this only covers memory. */
  readonly size: string;
  /** When the snapshot was taken, in local time: `2026-11-23 02:45:01`. */
  readonly at: string;
}

/**
 * A hypervisor's snapshot operations for one lab. Names are not validated here: `save` requires an unused name,
 * while `restore` and `remove` require one returned by `list`.
 */
export interface SnapshotDriver {
  /** The host on which the tasks below run. */
  readonly on: HostName;
  /** Lists all snapshots, oldest first. */
  list(host: (name: HostName) => HostReader): Promise<readonly Snapshot[]>;
  save(name: string): Task;
  /**
   * Resumes the guests that an unfinished save left suspended. Its snapshot is kept only if it is complete.
   * With `mayDiscardMemory`, a guest whose memory cannot be restored is left shut off instead of failing the task.
   */
  resume(name: string, options?: { readonly mayDiscardMemory: boolean }): Task;
  restore(name: string): Task;
  remove(name: string): Task;
  /** Set if memory is not saved, so that a restore must boot the guests and restart the cluster. */
  readonly boots?: true;
}

/** The snapshot scripts ignore SIGTERM while the guests are suspended or half restored, and need time to finish. */
export const snapshotGracePeriodMs = 600_000;
