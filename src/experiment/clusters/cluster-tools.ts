import type { Argv, HostReader } from '../../model/host.ts';
import type { ClusterInspector, UndoableScript } from './inspection.ts';
import type { JournalParsers } from '../history/events.ts';

/** A resource on a guest. */
export interface ResourceInstance {
  readonly resource: string;
  /** The top-level clone or group that contains the resource, or the resource itself if there is none. */
  readonly outermost: string;
  readonly guest: string;
  readonly isPromoted: boolean;
}

/** Administrative operations, as shell scripts to run on a node. A `SelfManagedService` omits some of them. */
export interface ClusterAdminScripts {
  /** Bans the resource from running, or from being promoted, on the local node. */
  readonly ban?: (instance: ResourceInstance) => UndoableScript;
  /** Moves all resources off the local node. */
  readonly standby?: UndoableScript;
  /** Stops the cluster stack on the local node. */
  readonly leave: UndoableScript;
  /** Stops one unit of a `SelfManagedService` on the local node. */
  readonly stopUnit?: (unit: string) => UndoableScript;
  /**
   * Marks the resource as failed. The undo script clears the failure; otherwise the cluster would later stop the
   * resource instead of demoting it.
   */
  readonly fail?: (instance: ResourceInstance) => UndoableScript;
  /** Clears a resource's failures on a guest, so that the cluster tries to start it there again. */
  readonly cleanUp?: (instance: Pick<ResourceInstance, 'resource' | 'guest'>) => string;
  /**
   * Kills the resource's local processes, failing if there are none. The undo script clears the failure.
   * @param unit - restricts this to one of `cluster.units`
   */
  readonly kill: (instance: ResourceInstance, unit?: string) => UndoableScript;
  /** Fails if the agent reports a killed resource as running. */
  readonly isDead?: (instance: ResourceInstance) => string;
}

/** The stack-specific operations that experiments need in addition to the cluster driver. */
export interface ClusterTestAdapter extends JournalParsers {
  /** For faults such as `lab fault move`. */
  readonly administration?: ClusterAdminScripts;
  /** For `lab check` and `lab fault random`. */
  readonly inspection?: ClusterInspector;
  /** Checks whether a guest sees any cluster link to another node as down. Omitted for single-link clusters. */
  readonly hasLostLinks?: (guest: HostReader) => Promise<boolean>;
  /** Returns the command that fences a node through the cluster. It runs on another node and blocks until done. */
  fence?(node: string, operation: 'reboot' | 'off'): Argv;
  /**
   * The fence tests that this stack does not support, with reasons. `partition` cuts the network between guests,
   * and `off` powers a guest off through the cluster.
   */
  readonly unsupportedFenceTests?: Readonly<Partial<Record<'partition' | 'off', string>>>;
}
