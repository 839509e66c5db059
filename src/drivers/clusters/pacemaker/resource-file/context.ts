import type { Lab } from '../../../../config/lab.ts';
import type { FenceAgent } from '../../../fencing/fencing-driver.ts';
import { initialCibFile, renderCibConfiguration, mergeCibConfigurations } from '../cib.ts';
import { assertConstraintsResolve } from './constraint-references.ts';
import { getResourceFileText } from './scan.ts';
import { getResourceFileName } from './user-configuration.ts';
import { getExtendedDcDeadtime } from '../cluster/large-cluster.ts';
import { type ResourceFileSource, createResourceFileSource } from './source.ts';
import { renderManagedCibConfig } from './desired-resources.ts';

/** State shared by the steps that apply the user's resource file. */
export interface ResourceFileContext {
  readonly lab: Lab;
  readonly agents: readonly FenceAgent[];
  readonly source: ResourceFileSource;
  /** A `<configuration>` with everything that lab itself sets in the cluster. */
  readonly defaults: string;
  /**
   * The IDs from a previous file that this run replaced, and of resources whose failed stop it cleared. They may
   * still cause a guest to be fenced, in which case lab restarts the cluster stack on that guest once.
   */
  readonly corrected: Set<string>;
  /** The reason for each such restart, by guest name. */
  readonly restarts: Map<string, string>;
}

/**
 * Loads the `cluster.resources` file. Returns undefined if lab.yaml does not specify one.
 * @throws InvalidInputError
 */
export function createResourceFileContext(lab: Lab, agents: readonly FenceAgent[]): ResourceFileContext | undefined {
  if (!lab.resources) return undefined;
  const initialConfig = initialCibFile.text.replace(/^[^]*(?=<configuration>)|<status\/>[^]*/g, '');
  const deadtimeConfig = renderCibConfiguration({ 'dc-deadtime': getExtendedDcDeadtime(lab) });
  const defaults = mergeCibConfigurations(initialConfig, deadtimeConfig, renderManagedCibConfig(lab, agents));
  const source = createResourceFileSource(lab, agents);
  const file = { lab, agents, source, defaults, corrected: new Set<string>(), restarts: new Map<string, string>() };
  // An existing cluster may have resources that the user created manually.
  if (lab.existing.length === 0) assertFileConstraintsResolve(file);
  return file;
}

/**
 * Checks the constraints in an XML file. pcs and crm check their own, and `cluster.bootstrap` may create resources.
 * @param cib - the cluster's current CIB, if it has one
 * @throws InvalidInputError
 */
export function assertFileConstraintsResolve({ lab, source, defaults }: ResourceFileContext, cib?: string): void {
  const text = getResourceFileText(lab);
  if (!source.known || text.trim() === '' || lab.cluster.bootstrap?.length) return;
  assertConstraintsResolve(text, getResourceFileName(lab), cib === undefined ? [defaults] : [defaults, cib]);
}
