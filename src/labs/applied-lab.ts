import type { Lab } from '../config/lab.ts';
import { getHostPaths } from '../config/paths.ts';
import { classifyEdits, type ConfigEdit } from '../config/classify-edits.ts';
import { migrateLabFile } from '../config/stored-format.ts';
import type { DiscoveredLabState } from '../config/resolve-lab.ts';
import { parseSelectedLabFile } from './lab-file.ts';
import { decodeText } from '../model/change.ts';
import { InvalidInputError, readIfReachable } from '../model/errors.ts';
import type { HostReader } from '../model/host.ts';
import type { ResolvedSession } from './session.ts';

/**
 * Reads the copy of lab.yaml that the last `lab up` stored on a host, without its ownership marker.
 * @param fallback - the text to return if the host is off or unreachable
 * @returns undefined if the host has no copy
 */
export async function readAppliedLabFile(host: HostReader, lab: Lab, fallback?: string): Promise<string | undefined> {
  const result = await readIfReachable(async () => ({ bytes: await host.readFile(getHostPaths(lab).lab) }));
  return result ? decodeText(result.bytes)?.replace(/^#.*\n/, '') : fallback;
}

/**
 * Resolves the lab as it was last applied. Root in a sandbox can alter the stored copy, so the result takes the lab's
 * identity and location from `desired`, and refers to no local files or programs.
 * @returns undefined if lab.yaml is unchanged, or if the copy is missing or damaged; the steps still read the host
 */
export function resolveAppliedLab(
  session: ResolvedSession,
  source: string | undefined,
  desired: Lab,
  discovered: DiscoveredLabState,
): Lab | undefined {
  if (!source?.trim() || source.trim() === desired.source.trim()) return undefined;
  const { name, directory } = desired;
  // `--hypervisor` may have overridden the copy. A sandbox has already been checked against the desired hypervisor.
  const hypervisor = session.hypervisor ?? (desired.ownsHosts ? desired.hypervisor : session.chosen.lastHypervisor);
  const found = { hypervisor: desired.hypervisor, ...discovered };
  try {
    const copy = { ...session.chosen, name, source: migrateLabFile(source) };
    const resolve = parseSelectedLabFile(copy, { env: session.env, hypervisor });
    // The hosts' addresses were looked up in the desired subnet.
    const withoutAddresses = resolve({ ...found, addresses: undefined });
    const lab = withoutAddresses.network.subnet === desired.network.subnet ? resolve(found) : withoutAddresses;
    // Commands for a guest named after the sandbox's machine would run on that machine.
    if (lab.guests.some((guest) => guest.name === desired.machine?.name)) return undefined;
    const guests = lab.guests.map((guest) => ({ ...guest, setup: undefined }));
    return { ...lab, directory, guests, mounts: [], resources: undefined, clients: undefined };
  } catch (error) {
    if (error instanceof InvalidInputError) return undefined;
    throw error;
  }
}

/** Lists the edits that turn the applied lab into the desired one. */
export function listLabEdits(applied: Lab, desired: Lab): readonly ConfigEdit[] {
  const toVersion = (lab: Lab) => ({ lab, config: lab.getFile().config });
  return classifyEdits(toVersion(applied), toVersion(desired));
}

/**
 * Returns the version that describes the existing guests: the applied one while an edit awaits a restart or a rebuild.
 * It must use the same hosts, because the connections were opened for the desired version.
 */
export function selectExistingLab(applied: Lab | undefined, desired: Lab): Lab {
  const describeHosts = ({ hosts }: Lab) => JSON.stringify(hosts.map(({ name, at }) => [name, at]));
  if (!applied || describeHosts(applied) !== describeHosts(desired)) return desired;
  return listLabEdits(applied, desired).some(({ effect }) => effect !== 'in-place') ? applied : desired;
}
