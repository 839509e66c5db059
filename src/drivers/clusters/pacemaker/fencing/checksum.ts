import { hash } from 'node:crypto';
import { getClusterProperty, parseCibValues } from '../cib.ts';

/*
 * A fence device's parameters can differ from lab.yaml because either lab.yaml or the cluster was edited. To tell
 * which, a cluster property stores a checksum of the values that lab last wrote.
 */

export const fencingChecksumProperty = 'lab-fencing-seal';

const parameterIdInfix = '-instance_attributes-';

/**
 * Computes a checksum of the device parameters among the given values.
 * @param values - keyed by nvpair ID
 */
export function computeFencingChecksum(values: Iterable<readonly [string, string | undefined]>): string {
  const lines = [...values].filter(([id]) => id.includes(parameterIdInfix)).map(([id, value = '']) => `${id}=${value}`);
  return hash('sha256', lines.sort().join('\n')).slice(0, 16);
}

/**
 * Lists the manually edited parameters that lab would overwrite, such as `pcmk_delay_base of fence-molly`. Values
 * are omitted because they may be passwords.
 * @param cib - the output of `cibadmin -Q`
 * @param desired - a `<configuration>`
 */
export function listOverwrittenFenceEdits(cib: string, desired: string): readonly string[] {
  const current = parseCibValues(cib);
  const checksum = getClusterProperty(current, fencingChecksumProperty);
  const appliedIds = getClusterProperty(current, 'lab-fencing')?.split(' ') ?? [];
  if (checksum === undefined || checksum === computeFencingChecksum(appliedIds.map((id) => [id, current.get(id)])))
    return [];
  return [...parseCibValues(`<cib>${desired}</cib>`)]
    .filter(([id, value]) => id.includes(parameterIdInfix) && current.has(id) && current.get(id) !== value)
    .map(([id]) => id.split(parameterIdInfix).reverse().join(' of '));
}
