import { findElementsByTag, getElementId } from '../../../drivers/clusters/pacemaker/cib-attributes.ts';
import { findElement, parseXml } from '../../../formats/xml.ts';
import type { Host } from '../../../model/host.ts';
import { sh } from '../../../model/sh.ts';
import { runOrThrow } from '../../../util/run-or-throw.ts';
import type { CibWithStatus } from './resources.ts';
import readMetaScript from './read-meta.sh';

/** The meta attributes that lab needs, but that neither crm_mon nor the transition graph shows. */
const metaNames = [
  'requires',
  'multiple-active',
  'is-managed',
  'maintenance',
  'failure-timeout',
  'resource-stickiness',
  'interleave',
] as const;

export type MetaName = (typeof metaNames)[number];

/** Returns a primitive's or clone's effective meta attribute, or undefined if nothing sets it. */
export type ResourceMeta = (id: string, name: MetaName) => string | undefined;

export interface ClusterWithMeta extends CibWithStatus {
  readonly getMeta: ResourceMeta;
}

/**
 * Asks Pacemaker for the meta attributes of every primitive and clone.
 * @param cib - the output of `cibadmin --query`
 * @throws CommandFailedError
 */
export async function readResourceMeta(host: Host, cib: string): Promise<ResourceMeta> {
  const configuration = findElement(parseXml(cib, 'cib', 'the CIB'), 'configuration');
  // Each value takes one process, so skip the names that occur nowhere.
  const written = new Set(findElementsByTag(configuration, 'nvpair').map(({ attributes }) => attributes.name));
  const names = metaNames.filter((name) => written.has(name));
  const ids = ['primitive', 'clone', 'master']
    .flatMap((tag) => findElementsByTag(configuration, tag))
    .map(getElementId);
  const options = { input: cib, timeoutMs: 60_000 + 5000 * ids.length * names.length, leavesNoProcess: true };
  const { stdout } = await runOrThrow(host, sh(readMetaScript, ids.join(' '), names.join(' ')), options);
  const values = new Map(stdout.matchAll(/^(\S+ \S+) (.+)$/gm).map(([, key, value]) => [key, value]));
  return (id, name) => values.get(`${id} ${name}`);
}
