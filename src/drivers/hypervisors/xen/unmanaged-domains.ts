import { basename } from 'node:path/posix';
import { type Guest, isDevicePath, type Lab } from '../../../config/lab.ts';
import { addBackingFiles } from '../../../facts/backing-files.ts';
import { inspectDomainFile } from '../../../formats/domain-file.ts';
import { parseOwnershipMarker } from '../../../formats/ownership-marker.ts';
import { filterAsync, flatMapAsync } from '../../../util/async-arrays.ts';
import { decodeText } from '../../../model/change.ts';
import { type Diagnostic, formatLocation, UnmanagedObjectError } from '../../../model/errors.ts';
import type { HostReader } from '../../../model/host.ts';
import { readOwnershipXattr } from '../../../steps/ownership.ts';
import { type DomainIdentity, assertNoDomainConflict } from '../domains.ts';
import { quoteShellWord } from '../../../model/quote.ts';
import {
  domainConfigDirectoryPaths,
  getXenDomainIdentity,
  readDomainConfig,
  xenAutoDirectoryPath,
} from './domain-configs.ts';
import { advise, verbatim } from '../../../model/hint.ts';

/*
 * Unmanaged domains on a dom0, whether running or only defined in a config file. lab never reuses their names,
 * UUIDs or MAC addresses, and never writes to, boots from or removes their disks.
 */

export type RunningDomainsReader<D extends DomainIdentity = DomainIdentity> = (
  dom0: HostReader,
) => Promise<readonly D[]>;

interface DomainLister {
  readonly program: string;
  readonly domains: RunningDomainsReader;
}

/**
 * Reads the lab name from the ownership marker in a guest's domain config file. Returns undefined if a domain is
 * running under that name with a different UUID, because it must have been started from another file.
 */
export async function readXenDomainOwner(
  dom0: HostReader,
  { name, domainFile }: Pick<Guest, 'name' | 'domainFile'>,
  readRunning: RunningDomainsReader,
) {
  const [domains, bytes] = await Promise.all([readRunning(dom0), dom0.readFile(domainFile)]);
  const text = decodeText(bytes) ?? '';
  const running = domains.find((domain) => domain.name === name);
  const { uuid } = getXenDomainIdentity(inspectDomainFile(text, domainFile));
  if (running && running.uuid?.toLowerCase() !== uuid?.toLowerCase()) return undefined;
  return parseOwnershipMarker(text, domainFile)?.lab;
}

/**
 * Reads the running domains that do not belong to this lab. Name and UUID prove nothing, because users copy both
 * from the cookbook. If the config file is missing, the disk's marker decides, so that lab can recreate the file.
 */
export async function readUnmanagedXenDomains<D extends DomainIdentity>(
  dom0: HostReader,
  lab: Lab,
  readRunning: RunningDomainsReader<D>,
) {
  const all = await readRunning(dom0);
  const isManaged = async ({ name, uuid }: DomainIdentity) => {
    // The installer's domain uses the image's UUID.
    if (name === 'Default' && uuid === lab.image.uuid)
      return (await readOwnershipXattr(dom0, lab.image.path)) === lab.name;
    const guest = [...lab.guests, ...lab.leaving].find((candidate) => candidate.name === name);
    if (!guest) return false;
    const hasGuestUuid = lab.guests.some((candidate) => candidate.name === name && candidate.uuid === uuid);
    const [owner, file, diskOwner] = await Promise.all([
      readXenDomainOwner(dom0, guest, async () => all),
      dom0.readFile(guest.domainFile),
      hasGuestUuid ? readOwnershipXattr(dom0, guest.disk) : undefined,
    ]);
    return (file === undefined ? diskOwner : owner) === lab.name;
  };
  return filterAsync(all, async (domain) => !(await isManaged(domain)));
}

/**
 * Reads all unmanaged domains, running or not. `shown` is the label to use in messages.
 * @param skipped - the paths of domain config files to ignore
 * @throws UnmanagedObjectError if a config file leaves its domain's disks unknown
 */
async function readAllUnmanaged(
  dom0: HostReader,
  lab: Lab,
  { program, domains }: DomainLister,
  skipped: readonly string[],
) {
  const [running, inFiles] = await Promise.all([
    readUnmanagedXenDomains(dom0, lab, domains),
    readDomainConfigs(dom0, lab, skipped),
  ]);
  for (const { unknownDisks } of inFiles) if (unknownDisks) throw createUnknownDomainError(dom0, unknownDisks, 'disks');
  const known = { owner: undefined, unknownIdentity: undefined };
  const all = [
    ...running.map((domain) => ({ ...domain, ...known, shown: `${domain.name} (running under ${program})` })),
    ...inFiles.map((domain) => ({ ...domain, shown: `${domain.name} in ${domain.path}` })),
  ];
  return Promise.all(all.map(async (domain) => ({ ...domain, disks: await addBackingFiles(dom0, domain.disks) })));
}

/** Refuses to go on without knowing what a config file claims. */
function createUnknownDomainError(dom0: HostReader, { place, message, hint }: Diagnostic, resources: string) {
  const move = `mv -i ${quoteShellWord(place.file)} /root/`;
  return new UnmanagedObjectError(
    `cannot tell whether another domain uses this lab's ${resources}: ${formatLocation(place)}: ${message}`,
    advise(
      hint ?? 'correct the file',
      `\nif no domain needs the file there, run this on ${dom0.name}: `,
      verbatim(move),
    ),
  );
}

/** `lab up` skips these files, because the step that writes them checks who owns them. */
const listGuestConfigPaths = ({ guests }: Lab) => guests.map(({ domainFile }) => domainFile);

/**
 * Returns whether adoption will replace this domain's name, UUID, MAC addresses and disks, so they cannot conflict.
 * A guest's config file may still be a partly edited copy of `Default` or of another guest's file.
 */
function isBeingAdopted({ guests, adopt = [] }: Lab, { name, disks, path }: DomainIdentity): boolean {
  const adopted = guests.filter((guest) => adopt.includes(guest.name));
  if (path === undefined) return adopted.some((guest) => guest.name === name && disks.includes(guest.disk));
  return (
    adopted.some(({ domainFile }) => domainFile === path) &&
    (name === 'Default' || guests.some((guest) => guest.name === name)) &&
    guests.some(({ disk, image }) => disks.includes(disk) || disks.includes(image.path))
  );
}

/** @throws UnmanagedObjectError if another domain uses one of this lab's names, UUIDs, MAC addresses or disks */
export async function assertNoXenConflicts(dom0: HostReader, lab: Lab, lister: DomainLister): Promise<void> {
  // Do not skip an adopted guest's file, which must also refer to the guest's disk.
  const skipped = lab.guests.filter(({ name }) => !lab.adopt?.includes(name)).map(({ domainFile }) => domainFile);
  const others = (await readAllUnmanaged(dom0, lab, lister, skipped)).filter((domain) => !isBeingAdopted(lab, domain));
  for (const domain of others) {
    assertNoDomainConflict(lab, domain, domain.owner, domain.shown);
    if (domain.unknownIdentity)
      throw createUnknownDomainError(dom0, domain.unknownIdentity, 'guest names, UUIDs or MAC addresses');
  }
  await assertNotUsedBy(dom0, lab, others, listLabDiskPaths(lab));
}

/**
 * Checks that no unmanaged domain uses the given disks.
 * @param paths - `marked` means every disk that `lab destroy` removes or wipes, even if it is no longer in lab.yaml
 * @throws UnmanagedObjectError
 */
export async function assertXenDisksUnused(
  dom0: HostReader,
  lab: Lab,
  lister: DomainLister,
  paths: readonly string[] | 'marked',
) {
  const others = await readAllUnmanaged(dom0, lab, lister, paths === 'marked' ? [] : listGuestConfigPaths(lab));
  if (paths !== 'marked') return assertNotUsedBy(dom0, lab, others, paths);
  const used = await resolveSymlinks(
    dom0,
    others.flatMap(({ disks }) => disks),
  );
  const files = await filterAsync(
    [...new Set([...used, ...listLabDiskPaths(lab)])],
    // An adopted disk is kept and only loses its marker.
    async (path) =>
      (await readOwnershipXattr(dom0, path)) === lab.name &&
      (await readOwnershipXattr(dom0, path, 'before')) === undefined,
  );
  return assertNotUsedBy(dom0, lab, others, [...files, ...lab.guests.map(({ disk }) => disk).filter(isDevicePath)]);
}

const listLabDiskPaths = ({ guests, disks }: Lab): readonly string[] => [
  ...guests.map(({ disk }) => disk),
  ...[...disks, ...guests.flatMap((guest) => guest.disks)].map(({ path }) => path),
];

/** Canonicalises absolute paths. A logical volume has at least three names, such as /dev/mapper/vg0-molly. */
async function resolveSymlinks(dom0: HostReader, paths: readonly string[]): Promise<readonly string[]> {
  // One command per path, because readlink(1) on RHEL 5 only accepts one.
  const read = async (path: string) =>
    (path.startsWith('/') && (await dom0.read(['readlink', '-m', path])).stdout.replace(/\n$/, '')) || path;
  return Promise.all(paths.map(read));
}

type LabelledDomain = DomainIdentity & { readonly shown: string };

async function assertNotUsedBy(
  dom0: HostReader,
  lab: Lab,
  all: readonly LabelledDomain[],
  paths: readonly string[],
): Promise<void> {
  // The `adopt` chapter stops any domain passed to `--adopt` before lab touches its disks.
  const adopted = lab.guests.map(({ name }) => name).filter((name) => lab.adopt?.includes(name));
  const others = all.filter(({ name, disks }) => disks.length > 0 && !adopted.includes(name));
  if (others.length === 0) return;
  const [labDisks, ...otherDisks] = await Promise.all([
    resolveSymlinks(dom0, paths),
    ...others.map(({ disks }) => resolveSymlinks(dom0, disks)),
  ]);
  for (const [n, { name, shown, disks, path: configPath }] of others.entries()) {
    // A relative path depends on where the domain is started, so it may be any file of that name.
    const relativeNames = disks.filter((disk) => !disk.startsWith('/')).map((disk) => basename(disk));
    const path = paths.find(
      (candidate, index) =>
        otherDisks[n]?.includes(labDisks[index] ?? '') || relativeNames.includes(basename(candidate)),
    );
    if (path === undefined) continue;
    const kind = /\.(kernel|initrd)$/.exec(path)?.[1] ?? 'disk';
    const copyHint = configPath
      ? advise(
          `\nif ${configPath} is only a copy, run this on ${dom0.name}: `,
          verbatim(`mv -i ${quoteShellWord(configPath)} /root/`),
        )
      : '';
    throw new UnmanagedObjectError(
      `${kind} ${path} is used by domain ${shown}, which is not part of this lab`,
      advise(
        `lab will not modify, boot or remove this ${kind} until ${name} is off `,
        `and no domain config file refers to the ${kind}`,
        copyHint,
      ),
    );
  }
}

/** Reads the domain config files that do not belong to this lab. */
async function readDomainConfigs(dom0: HostReader, lab: Lab, skipped: readonly string[]) {
  const all = await flatMapAsync(domainConfigDirectoryPaths, async (directory) =>
    ((await dom0.list(directory)) ?? []).map((name) => `${directory}/${name}`),
  );
  const paths = all.filter((path) => !skipped.includes(path));
  return flatMapAsync(paths, async (path) => {
    const [config, [target = path]] = await Promise.all([
      readDomainConfig(dom0, path),
      resolveSymlinks(dom0, path.startsWith(`${xenAutoDirectoryPath}/`) ? [path] : []),
    ]);
    // A symlink to a guest's config file is not a second domain. That file is checked under its own name.
    if (config === undefined || (target !== path && listGuestConfigPaths(lab).includes(target))) return [];
    // A symlink in auto/ has the same name as the guest's config file that it points to.
    const owner = parseOwnershipMarker(config.text, path.replace('/auto/', '/'))?.lab;
    return owner === lab.name ? [] : [{ ...config, owner }];
  });
}
