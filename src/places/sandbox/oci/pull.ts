import { dirname, join } from 'node:path/posix';
import type { Guest, Lab } from '../../../config/lab.ts';
import { toInvalidInputError, type ConfigError } from '../../../config/config-errors.ts';
import {
  type OciDigestMap,
  getOciKeyPath,
  type OciSource,
  listOciSources,
  applyOciDigests,
} from '../../../config/oci.ts';
import { toPrintableExcerpt } from '../../../config/message-format.ts';
import { listRequiredGuestPrograms } from '../../../drivers/index.ts';
import { findMissingImagePrograms } from '../../../drivers/systems/missing-programs.ts';
import {
  removeLocalLabState,
  readLabRegistry,
  findLabRegistryEntry,
  removeDirectoryIfEmpty,
} from '../../../labs/registry.ts';
import { formatLabLocation } from '../../../labs/host-location.ts';
import { assertDefined } from '../../../util/assert-defined.ts';
import { decodeText } from '../../../model/change.ts';
import { LabError } from '../../../model/errors.ts';
import { runOrThrow } from '../../../util/run-or-throw.ts';
import { createGuestImageBuilder } from '../host/image-build.ts';
import { canAutoInstallPackages } from '../host/requirements.ts';
import { listSandboxHosts } from '../host/paths.ts';
import { hasContainerRootfs, readImageTagDigests } from '../host/container-rootfs.ts';
import { getLocalMachine } from '../machines.ts';
import { removeSandboxDirArgv } from '../namespaces.ts';
import { chapter, type RecipeBuilder } from '../../../steps/chapter.ts';
import {
  imageContentsFileName,
  readOciImageDigest,
  ociToolPackages,
  ArchitectureMismatchError,
  RegistryUnavailableError,
} from './index.ts';
import { buildPackageInstallHint, ensurePackagesInstalled } from '../../../steps/packages.ts';
import { runChapters, type CommonRunOptions } from '../../../api/run-chapters.ts';
import { emitNotice } from '../../../labs/session.ts';
import type { LabContext } from '../../../labs/context.ts';
import { resolveGuestImage } from '../chapter.ts';
import { advise, labUp, verbatim } from '../../../model/hint.ts';

/*
 * OCI images are pulled and inspected before the run, so that an unusable one is rejected before anything is
 * created.
 */

/**
 * Resolves each OCI image in lab.yaml to its current digest, pulls uncached images, and checks that they contain
 * the programs their guests need. A dry run pulls nothing, so it checks only cached images.
 * @returns the context, with its lab pinned to the digests
 * @throws InvalidInputError if an image is unreadable or is missing programs
 * @throws any error from `runChapters`
 */
export async function pullAndPinOciImages(baseContext: LabContext, options: CommonRunOptions): Promise<LabContext> {
  if (listOciSources(baseContext.lab).length === 0) return baseContext;
  try {
    if (!(await installToolsIfMissing(baseContext, options))) return baseContext;
    const context = { ...baseContext, lab: applyOciDigests(baseContext.lab, await resolveOciDigests(baseContext)) };
    const images = await Promise.all(listOciImages(context.lab).map((image) => inspectImage(context, image)));
    const missing = images.filter(({ isMissing }) => isMissing);
    if (missing.length > 0 && !options.dryRun) await pullImages(context, options, missing);
    await assertRequiredSoftware(context, images, options.dryRun ? [] : missing);
    return context;
  } catch (error) {
    if (!options.dryRun) await cleanUpUnprovisionedLab(baseContext);
    throw error;
  }
}

const runSetupChapter = (
  context: LabContext,
  options: CommonRunOptions,
  title: string,
  write: (lines: RecipeBuilder) => void,
) => runChapters(context, [chapter('sandbox', title, write)([])], { ...options, command: labUp, mayBeAbsent: true });

const hasTools = async ({ hosts }: LabContext) =>
  (await hosts.host('local').read(['which', ...ociToolPackages])).code === 0;

/**
 * Installs skopeo and umoci if necessary.
 * @returns false if they are missing and this is a dry run
 * @throws LabError if installing them requires root
 */
async function installToolsIfMissing(context: LabContext, options: CommonRunOptions): Promise<boolean> {
  if (await hasTools(context)) return true;
  const local = context.hosts.host('local');
  const machine = getLocalMachine();
  const installHint = advise(
    'run: ',
    verbatim(await buildPackageInstallHint(local, ociToolPackages, machine.isRoot ? '' : 'sudo ')),
  );
  if (options.dryRun) {
    emitNotice(
      context.session,
      advise(`cannot inspect OCI images without ${ociToolPackages.join(' and ')}; `, installHint),
    );
    return false;
  }
  if (!(await canAutoInstallPackages(local, machine)))
    throw new LabError(`OCI images require ${ociToolPackages.join(' and ')}`, installHint);
  const title = 'Install the OCI image tools';
  await runSetupChapter(context, options, title, ({ on }) =>
    on('local').step('oci-tools', ensurePackagesInstalled(title, ociToolPackages)),
  );
  return true;
}

const listGuestsUsing = ({ guests }: Lab, { from }: OciSource) =>
  guests.filter(({ image: { install } }) => install.by === 'oci' && install.from === from);

const getConfigPath = (guests: readonly Guest[]) => getOciKeyPath(assertDefined(guests[0], 'a guest with this image'));

const createImageError = ({ lab }: LabContext, errors: readonly ConfigError[]) =>
  toInvalidInputError(lab.getFile().yaml, errors);

/**
 * Resolves the image references to their current digests. For an unreadable image, warns and falls back to the last
 * known digest. A new lab falls back only for registry images, since a missing archive means that its build failed.
 * @throws InvalidInputError
 * @throws LabError if a registry is unavailable and there is no known digest
 */
export async function resolveOciDigests(context: LabContext): Promise<OciDigestMap> {
  const { lab, hosts, session } = context;
  const [sandbox] = listSandboxHosts(lab);
  if (!(await hasTools(context))) return new Map();
  const errors: ConfigError[] = [];
  const digests = new Map<string, string>();
  for (const source of listOciSources(lab)) {
    const { from } = source;
    try {
      digests.set(from, await readOciImageDigest(hosts.host('local'), source, sandbox.machine.processor));
    } catch (error) {
      if (!(error instanceof LabError)) throw error;
      const why = toPrintableExcerpt(error.message, 500);
      const cached = await readImageTagDigests(hosts.host(sandbox.machine.name), sandbox.cache, lab);
      const last = source.digest ?? (from.startsWith('docker://') ? cached.get(from) : undefined);
      if (last === undefined && error instanceof RegistryUnavailableError)
        throw new LabError(
          `the registry of the OCI image ${from} is unavailable: ${why}`,
          'check the registry’s name and your network, then try again',
        );
      if (last === undefined || error instanceof ArchitectureMismatchError) {
        errors.push({
          path: getConfigPath(listGuestsUsing(lab, source)),
          message: `cannot use the OCI image ${from}`,
          hint: why,
        });
        continue;
      }
      emitNotice(session, `cannot read the image ${from} (${why}); falling back to its last known digest`);
      digests.set(from, last);
    }
  }
  if (errors.length > 0) throw createImageError(context, errors);
  return digests;
}

/** Lists a lab's OCI images, each with its guests and the step that pulls it. */
function listOciImages(lab: Lab) {
  return listOciSources(lab).map((source) => {
    const guests = listGuestsUsing(lab, source);
    const image = resolveGuestImage(lab, assertDefined(guests[0], 'a guest with this image').image);
    return {
      guests,
      system: assertDefined(image.shared, 'the container root filesystem'),
      ...createGuestImageBuilder(lab, image),
    };
  });
}

type LabImage = ReturnType<typeof listOciImages>[number];

/** Reads an image's program list from any available copy. Returns undefined if there is no copy. */
async function readProgramList({ hosts }: LabContext, { places, system }: LabImage): Promise<string | undefined> {
  const reads = places.flatMap(({ machine, labCopy, cached }) =>
    [labCopy, cached].map((copy) =>
      hosts.host(machine.name).readFile(join(copy, 'root', system.directory, imageContentsFileName)),
    ),
  );
  return decodeText((await Promise.all(reads)).find(Boolean));
}

async function inspectImage(context: LabContext, image: LabImage) {
  const sandboxHosts = listSandboxHosts(context.lab);
  const [contents, isInUse] = await Promise.all([
    readProgramList(context, image),
    hasContainerRootfs(context.hosts.host(sandboxHosts[0].machine.name), sandboxHosts, image.system),
  ]);
  return { ...image, isMissing: contents === undefined && !isInUse };
}

async function pullImages(context: LabContext, options: CommonRunOptions, images: readonly LabImage[]): Promise<void> {
  // Two references may resolve to the same image.
  const builds = new Map(images.map(({ system, write }) => [system.directory, write]));
  await runSetupChapter(context, options, 'OCI images', (lines) =>
    lines.inParallel([...builds.values()], (write) => write(lines)),
  );
}

/**
 * Checks that the images contain the required software.
 * @param fetched - the images just pulled; if the check fails, they are kept only in the cache
 * @throws InvalidInputError listing everything that is missing
 */
async function assertRequiredSoftware(context: LabContext, images: readonly LabImage[], fetched: readonly LabImage[]) {
  const { lab, hosts } = context;
  const errors: ConfigError[] = [];
  for (const image of images) {
    const { guests } = image;
    const contents = await readProgramList(context, image);
    const desiredPackages = guests.flatMap(({ setup }) => setup?.packages ?? []);
    const missing =
      contents === undefined
        ? undefined
        : findMissingImagePrograms(contents, listRequiredGuestPrograms(lab, guests), desiredPackages);
    if (!missing) continue;
    const message = `the image is missing required software: ${new Intl.ListFormat('en-GB').format(missing.names)}`;
    errors.push({ path: getConfigPath(guests), message, hint: missing.hint });
  }
  if (errors.length === 0) return;
  for (const { machine, labCopy } of fetched.flatMap(({ places }) => places))
    await runOrThrow(hosts.host(machine.name), removeSandboxDirArgv(machine, labCopy));
  throw createImageError(context, errors);
}

/** Removes the lab's journal, lock and empty directories if provisioning never started. */
async function cleanUpUnprovisionedLab({ lab, hosts, session, takeLock }: LabContext): Promise<void> {
  const [sandbox] = listSandboxHosts(lab);
  if (findLabRegistryEntry(lab, readLabRegistry(session.env))) return;
  if (await hosts.host(sandbox.machine.name).stat(sandbox.changes)) return;
  const lock = await takeLock();
  await lock.release(true);
  if (!sandbox.machine.login)
    for (const path of [sandbox.systems, sandbox.state, dirname(sandbox.state)]) await removeDirectoryIfEmpty(path);
  await removeLocalLabState({ name: lab.name, where: formatLabLocation(lab) }, session.env);
}
