import { migrateLabFile } from '../config/stored-format.ts';
import { tryParseLabConfig } from '../drivers/lab-schema.ts';
import { isCookbookDirectory } from './cookbook.ts';
import type { LabRegistryEntry } from './registry.ts';

/*
 * Two definitions ship with lab: the cookbook's and the default lab's. They apply only to new labs. An existing lab
 * keeps the version that it was built from until it is destroyed, because the user can neither foresee nor revert a
 * change that comes with an upgrade. That version is the copy of lab.yaml that `lab up` has stored.
 */

/** Whether a lab's definition ships with lab, as opposed to being the user's own. */
export const hasShippedDefinition = ({ file, isCookbook }: Pick<LabRegistryEntry, 'file' | 'isCookbook'>): boolean =>
  file === undefined || isCookbook === true;

/**
 * Returns the definition that an unregistered lab keeps, or undefined if the selected one applies.
 * @param chosen - a definition that ships with lab
 * @param copy - the copy of lab.yaml on its host
 * @param creator - who built the lab, and in which directory
 */
export function findKeptDefinition(
  chosen: Pick<LabRegistryEntry, 'isCookbook' | 'source'>,
  copy: string | undefined,
  creator: { readonly directory: string | undefined } | undefined,
): string | undefined {
  if (!copy?.trim() || !creator) return undefined;
  const isSameDefinition = chosen.isCookbook ? isCookbookDirectory(creator.directory) : creator.directory === undefined;
  if (!isSameDefinition || copy.trim() === chosen.source.trim()) return undefined;
  const source = migrateLabFile(copy);
  return tryParseLabConfig(source) ? source : undefined;
}
