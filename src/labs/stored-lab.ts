import { getHostPaths } from '../config/paths.ts';
import { migrateLabFile } from '../config/stored-format.ts';
import { findRegistryEntryByName, getStoredLabConfig, type SelectedLab } from './find-lab.ts';
import { loadLabConfig } from './lab-file.ts';
import { readLabRegistry } from './registry.ts';
import { decodeText } from '../model/change.ts';
import { InvalidInputError } from '../model/errors.ts';
import { withLabContext } from './open.ts';
import type { Session } from './session.ts';
import type { LabContext } from './context.ts';

/** With this config, `lab destroy` only finds files at their default paths. `molly` is a placeholder. */
const createPlaceholder = (name: string, { host }: Session): SelectedLab => ({
  file: '--name',
  source: JSON.stringify({ name, guests: { molly: {} } }),
  host,
});

/**
 * Loads the copy of lab.yaml on a lab's host. The copy is never used if lab has created the host, whose root user
 * could have altered it to make lab delete local files.
 * @returns undefined if there is no usable copy
 * @throws InvalidInputError if the name is invalid
 * @throws RefusedError if the copy cannot be migrated
 */
export function loadLabFromHost(name: string, session: Session): Promise<SelectedLab | undefined> {
  const readCopy = async ({ lab, hosts }: LabContext) => {
    if (lab.ownsHosts) return undefined;
    const source = decodeText(await hosts.host(lab.firstHost.name).readFile(getHostPaths(lab).lab));
    if (!source) return undefined;
    try {
      const copy = { file: 'lab.yaml on the host', source: migrateLabFile(source), host: session.host, name };
      loadLabConfig({ ...session, chosen: copy });
      return copy;
    } catch (error) {
      if (error instanceof InvalidInputError) return undefined; // The copy is corrupt.
      throw error;
    }
  };
  const chosen = createPlaceholder(name, session);
  return withLabContext({ ...session, chosen }, readCopy, { destroys: true, changes: true });
}

/**
 * Loads a lab from the copy of lab.yaml in its registry entry, falling back to the copy on its host.
 * @throws InvalidInputError if the name is invalid
 */
export async function loadLabByName(name: string, session: Session): Promise<SelectedLab> {
  const entry = findRegistryEntryByName(name, session, readLabRegistry(session.env));
  if (entry) return getStoredLabConfig(entry);
  return (await loadLabFromHost(name, session)) ?? createPlaceholder(name, session);
}
