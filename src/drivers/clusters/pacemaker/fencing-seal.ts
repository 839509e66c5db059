import { hash } from 'node:crypto';
import { property, valuesIn } from './cib.ts';

/*
 * A value of a fence device may differ from lab.yaml for two reasons: lab.yaml has changed,
 * or somebody has changed the cluster. A cluster property with a digest of the values that lab wrote tells which.
 */

export const sealProperty = 'lab-fencing-seal';

const options = '-instance_attributes-';

/** The digest of the options among these values. @param values by the ids of their nvpairs */
export function sealOf(values: Iterable<readonly [string, string | undefined]>): string {
  const lines = [...values].filter(([id]) => id.includes(options)).map(([id, value = '']) => `${id}=${value}`);
  return hash('sha256', lines.sort().join('\n')).slice(0, 16);
}

/**
 * The options that people have changed, and that lab would overwrite: `pcmk_delay_base of fence-molly`.
 * Values are left out, because one may be a password.
 * @param cib output of `cibadmin -Q`
 * @param wanted a `<configuration>`
 */
export function overwrittenByLab(cib: string, wanted: string): readonly string[] {
  const now = valuesIn(cib);
  const seal = property(now, sealProperty);
  const written = property(now, 'lab-fencing')?.split(' ') ?? [];
  if (seal === undefined || seal === sealOf(written.map((id) => [id, now.get(id)]))) return [];
  return [...valuesIn(`<cib>${wanted}</cib>`)]
    .filter(([id, value]) => id.includes(options) && now.has(id) && now.get(id) !== value)
    .map(([id]) => id.split(options).reverse().join(' of '));
}
