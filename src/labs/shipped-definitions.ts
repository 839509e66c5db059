import { migrateLabFile } from '../config/stored-format.ts';
import { tryParseLabConfig } from '../drivers/lab-schema.ts';
import { isCookbookDirectory } from './cookbook.ts';
import { parseHostLocation } from './host-location.ts';
import type { LabRegistryEntry } from './registry.ts';

/*
 * Two definitions ship with lab: the cookbook's and the default lab's. They apply only to new labs. An existing lab
 * keeps the version that it was built from until it is destroyed, because the user can neither foresee nor revert a
 * change that comes with an upgrade. That version is the copy of lab.yaml that `lab up` has stored.
 */

/** The part of a `SelectedLab` that this file needs. Importing that type would create a cycle. */
type SelectedDefinition = Pick<LabRegistryEntry, 'file' | 'isCookbook' | 'source' | 'host'> & {
  readonly isCopy?: boolean;
};

/** Whether a lab's definition ships with lab, as opposed to being the user's own. */
export const hasShippedDefinition = ({ file, isCookbook }: Pick<LabRegistryEntry, 'file' | 'isCookbook'>): boolean =>
  file === undefined || isCookbook === true;

/**
 * Finds the definition that a lab at a `SCHEME:DIR` location keeps. The registry does not list such a lab, so this is
 * known only once its host has been read. Any other host's copy is not trusted with this.
 * @param copy - the copy of lab.yaml on the host
 * @param readCreator - reads the project that built the lab, which must not have been one of the user's
 * @returns undefined if the selected definition applies
 */
export async function readKeptDefinition<T extends SelectedDefinition>(
  chosen: T,
  copy: string | undefined,
  readCreator: () => Promise<{ readonly directory: string | undefined } | undefined>,
): Promise<T | undefined> {
  if (!hasShippedDefinition(chosen) || chosen.isCopy || parseHostLocation(chosen.host, '--host').is !== 'directory')
    return undefined;
  if (copy === undefined || copy.trim() === chosen.source.trim()) return undefined;
  const creator = await readCreator();
  if (!creator || (chosen.isCookbook ? !isCookbookDirectory(creator.directory) : creator.directory !== undefined))
    return undefined;
  const source = migrateLabFile(copy);
  return tryParseLabConfig(source) ? { ...chosen, source, isCopy: true } : undefined;
}
