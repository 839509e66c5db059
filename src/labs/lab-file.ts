import type { DiscoveredLabState } from '../config/resolve-lab.ts';
import { listLabImages, type Lab } from '../config/lab.ts';
import { getDrivers } from '../drivers/index.ts';
import { createLabResolver } from './parse-lab.ts';
import { invalidInput } from '../model/errors.ts';
import { type LabSelector, type SelectedLab, findLab, type LabSelectionOptions, getParsedLabFile } from './find-lab.ts';
import { resolveCacheHome, resolveStateHome } from './user-directories.ts';

/**
 * Resolves a lab from its lab.yaml and the facts discovered on its hosts so far.
 * @throws InvalidInputError
 */
export type LabResolver = (found?: DiscoveredLabState) => Lab;

/**
 * Loads the lab as configured by lab.yaml and the options, without connecting to any host.
 * @throws InvalidInputError
 */
export const loadLabConfig = (selection: LabSelector): Lab => parseSelectedLabFile(findLab(selection), selection)();

/**
 * Returns the selected lab's resolver, which also validates `--host` and `--adopt`.
 * @throws InvalidInputError
 */
export function parseSelectedLabFile(chosen: SelectedLab, selection: LabSelectionOptions): LabResolver {
  const { host: at, name, lastHypervisor } = chosen;
  const { hypervisor, adopt = [] } = selection;
  // Worker clusters (`lab test --jobs`) have their own environment variables.
  const internalDirectories = [process.env, selection.env ?? process.env].flatMap((env) => [
    resolveStateHome(env.XDG_STATE_HOME),
    resolveCacheHome(env.XDG_CACHE_HOME),
  ]);
  const resolveLab = createLabResolver(getParsedLabFile(chosen), hypervisor, internalDirectories);
  return (found) => {
    const lab = resolveLab({ ...found, at, name, hypervisor: found?.hypervisor ?? lastHypervisor });
    // `resolveLab` ignores `--host` if lab.yaml defines `hosts`.
    if (at !== undefined && lab.firstHost.at !== at) {
      const names = lab.hosts.map(({ name }) => name).join(', ');
      throw invalidInput('--host', `cannot use "${at}" because lab.yaml already defines the lab's hosts (${names})`);
    }
    const adoptable = listAdoptable(lab);
    if (adopt.includes('all')) return { ...lab, adopt: adoptable };
    // `--adopt` also accepts the lab's name, to take over a lab created by someone else (`assertLabOwnership`).
    const known = [lab.name, ...adoptable];
    const unknown = adopt.find((name) => !known.includes(name));
    if (unknown === undefined) return { ...lab, adopt };
    throw invalidInput('--adopt', `"${unknown}" is not part of this lab; specify "all" or one of: ${known.join(', ')}`);
  };
}

/** Lists the lab's domains and files, which `--adopt` can take over if they were created manually. */
function listAdoptable(lab: Lab): readonly string[] {
  const perGuest = lab.guests.flatMap(({ name, domainFile, disk }) => [name, domainFile, disk]);
  const files = [...listLabImages(lab), ...lab.disks, ...lab.guests.flatMap(({ disks }) => disks)].map(
    ({ path }) => path,
  );
  return [...perGuest, ...files, lab.fencing.key, ...getDrivers(lab).fencing.files(lab)];
}
