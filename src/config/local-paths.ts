import type { Lab } from './lab.ts';
import { listOciSources } from './oci.ts';

/** Lists the local files that are exposed to the guests. */
export function listLocalPaths({ guests, resources, mounts }: Lab): readonly string[] {
  const files = guests.flatMap(({ setup }) =>
    setup ? [...setup.packageFiles, ...setup.files.map(({ from }) => from)] : [],
  );
  const named = [...files, ...mounts.map(({ from }) => from), ...(resources ? [resources] : [])];
  const archives = listOciSources({ guests }).flatMap(({ archive }) => archive ?? []);
  return [...named.map(({ path }) => path), ...archives];
}
