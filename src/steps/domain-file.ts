import { findCloneConflicts } from '../formats/clone-conflicts.ts';
import { assertDomainDefinition, isXmlText } from '../formats/domain-definition.ts';
import { parseOwnershipMarker, stripMarkerChecksum } from '../formats/ownership-marker.ts';
import { UnmanagedObjectError, NotReadyError } from '../model/errors.ts';
import type { HostReader } from '../model/host.ts';
import type { Task } from '../model/step.ts';
import type { ExistingGuests, GuestIdentity } from '../config/existing-guests.ts';
import type { Guest, Lab } from '../config/lab.ts';
import { guestNameSchema } from '../config/schema/values.ts';
import { noticeChange, decodeText } from '../model/change.ts';
import { decodeUserText } from '../util/user-files.ts';
import { listNamesToAdopt, createUnmanagedError, type OwningLab } from './ownership.ts';
import { isBackupPath, planManagedFile } from './managed-file.ts';
import { task } from './task.ts';
import { advise, labUp } from '../model/hint.ts';

/**
 * Writes a guest's domain config file by copying a template and filling in the guest's values (the cookbook,
 * Creating virtual machines 4 and 5).
 * @param base - the path of the template
 * @param edit - sets the guest's values in a domain config file (`HypervisorDriver.editDomain`)
 * @throws UnmanagedObjectError during planning if the file does not belong to this lab, or if lab.yaml takes a node
 *   out of the cluster
 */
export function ensureDomainConfigFile(
  title: string,
  owner: OwningLab,
  guest: Guest,
  base: string,
  edit: (text: string, file: string) => string,
): Task {
  const { name, domainFile: path } = guest;
  return task({ title }, async (readers) => {
    const { host } = readers;
    const [existingBytes, baseBytes] = await Promise.all([host.readFile(path), host.readFile(base)]);
    const text = decodeText(existingBytes);
    // Adopting a guest also adopts its domain config file.
    const adopt = owner.adopt?.includes(name) ? [...owner.adopt, path] : (owner.adopt ?? []);
    const currentOwner = text === undefined ? owner.name : parseOwnershipMarker(text, path)?.lab;
    if (currentOwner !== owner.name && !adopt.includes(path))
      throw createUnmanagedError(path, currentOwner, listNamesToAdopt(adopt, name));
    const isManaged = text !== undefined && currentOwner === owner.name;
    // An interrupted cp leaves an empty file, which lacks the template's boot settings.
    const [sourcePath, sourceBytes] = text ? [path, existingBytes] : [base, baseBytes];
    if (sourceBytes === undefined)
      throw new NotReadyError(base, `cannot create ${path}: its template ${base} does not exist`);
    const source = isManaged && text ? text : decodeDefinition(sourceBytes, sourcePath);
    // A node's disk contains the cluster's keys.
    if (isManaged && !guest.cluster && ownerPattern.exec(stripMarkerChecksum(text))?.[2] === 'node')
      throw new UnmanagedObjectError(
        `${name} is already a cluster node, but guests.${name}.cluster is false in lab.yaml`,
        advise(
          `to take ${name} out of the cluster, recreate the guest: remove it from lab.yaml and run `,
          labUp,
          ', then add it back and run ',
          labUp,
          ' again',
        ),
      );
    const line = renderDomainOwnerMarker(owner.name, source, guest);
    const marked = isManaged
      ? stripMarkerChecksum(text).replace(ownerPattern, line)
      : line + stripMarkerChecksum(source).replace(ownerPattern, '');
    const desired = edit(marked, sourcePath);
    // A checksum mismatch alone is no reason to rewrite the file: users may edit the lines that lab does not set.
    if (isManaged && stripMarkerChecksum(text) === desired) return [];
    const from = text === undefined ? { path: base, text: source } : undefined;
    const shared = text ? [] : findCloneConflicts(source, desired, base);
    return [
      ...(await planManagedFile(readers, { name: owner.name, adopt }, { path, mode: 0o644, text: desired, from })),
      ...shared.map((setting) =>
        noticeChange(`every guest inherits ${setting} from ${base}, but this setting must be different for each guest`),
      ),
    ];
  });
}

/**
 * Decodes a definition that the user may have written. An XML declaration is dropped, because the ownership marker
 * takes the first line and the copy is in UTF-8.
 * @throws InvalidInputError
 */
function decodeDefinition(bytes: Uint8Array, path: string): string {
  const text = decodeUserText(bytes, path, 'a domain file');
  assertDomainDefinition(text, path);
  return text.replace(/^<\?xml\s[^>]*>\s*/, '');
}

/**
 * Renders the first line of a domain config file, which records the owning lab and the guest's persistent node ID,
 * IP address and MAC address. A guest outside the cluster appears as `guest 3` rather than `node 3`.
 * @param text - a domain config file in the target format, either XML or Xen's native format
 */
export function renderDomainOwnerMarker(lab: string, text: string, guest?: GuestIdentity): string {
  const identity = guest ? `: ${guest.cluster ? 'node' : 'guest'} ${guest.nodeId}, ${guest.address}, ${guest.mac}` : '';
  // An XML comment cannot contain `--`.
  const comment = `This guest belongs to the lab ${lab.replace(/-(?=-)/g, '- ')}${identity}.`;
  return isXmlText(text) ? `<!-- ${comment} -->\n` : `# ${comment}\n`;
}

/** Matches the ownership marker. Captures the lab, `node` or `guest`, the node ID, IP address and MAC address. */
const ownerPattern =
  /^(?:#|<!--) This guest belongs to the lab ([\w -]+?)(?:: (node|guest) (\d+), ([\d.]+), ([\da-f:]+))?\.(?: -->)?\n/m;

/**
 * Reads a lab's guests from the domain config files on its host. Names that are invalid in lab.yaml are skipped,
 * because anyone on the host could have written the file. For example, a guest named `local` would receive the
 * steps meant for the local machine.
 */
export async function readExistingGuests(
  host: HostReader,
  lab: Pick<Lab, 'name' | 'firstHost'>,
): Promise<ExistingGuests> {
  const directory = lab.firstHost.domainFiles;
  const { stdout } = await host.read(['grep', '-rsH', 'This guest belongs to the lab ', directory]);
  const existing = stdout.split('\n').flatMap((line): [string, GuestIdentity][] => {
    // grep(1) prints `DIRECTORY/NAME:TEXT`.
    const [name = '', text = ''] = line.slice(directory.length + 1).split(/:(.*)/);
    const [, , role, nodeId, address, mac] = ownerPattern.exec(`${stripMarkerChecksum(text)}\n`) ?? [];
    const isManaged = parseOwnershipMarker(text, `${directory}/${name}`)?.lab === lab.name;
    if (!isManaged || !address || !mac || !guestNameSchema.safeParse(name).success || isBackupPath(name)) return [];
    return [[name, { nodeId: Number(nodeId), address, mac, cluster: role === 'node' }]];
  });
  return new Map(existing);
}
