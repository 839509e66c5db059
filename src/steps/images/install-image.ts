import { hasImageData } from '../../facts/image-data.ts';
import { $, type Change, command, decodeText, type NewFileChange } from '../../model/change.ts';
import { UnmanagedObjectError, UnusableFileError } from '../../model/errors.ts';
import type { FileStat } from '../../model/host.ts';
import { getWorkDirectoryPath } from '../../model/marker.ts';
import type { HostReaders, Task } from '../../model/step.ts';
import type { Image } from '../../config/lab.ts';
import { planFileFetch } from './fetch-file.ts';
import { type DebianImageSpec, planDebianBootstrap, typicalRootfsBytes } from './debian-image.ts';
import { createExt4ImageArgv } from './disk-image.ts';
import { readOwnershipXattr, type OwningLab, planFileAdoption } from '../ownership.ts';
import { task } from '../task.ts';
import { createIncompleteFileError, formatRecreateHint, readOsDiskDefect } from '../incomplete-files.ts';
import type { OciSource } from '../../config/oci.ts';
import { advise } from '../../model/hint.ts';

/** The file inside an image that records what was installed. An image without it is incomplete. */
export const imageMarkerPath = '/etc/cluster-lab-image';

interface InstallOptions {
  readonly owner: OwningLab;
  readonly image: Image;
  /** The OS to install. Undefined if lab.yaml specifies another way to obtain the image. */
  readonly system: DebianImageSpec | OciImageSpec | undefined;
  /** Files to copy out of the image, as [path in the image, path on this host]. */
  readonly bootFiles: readonly (readonly [string, string])[];
  /** The image's domain config file, which shows whether guests boot from those copies. */
  readonly domainFile: string;
  /** The cp(1) options that keep a file sparse on this host. */
  readonly sparseOptions: readonly string[];
}

/**
 * Creates an OS image. Images that need an installer are handled by `HypervisorDriver.install` instead. The image
 * is built in a temporary file next to its destination and renamed into place. On failure, the work directory and
 * log are kept.
 * @throws RefusedError during planning if the existing image is unmanaged, or is missing with `install: none`
 * @throws UnusableFileError during planning if the image, its kernel or its initrd is incomplete
 */
export function ensureImageInstalled(title: string, options: InstallOptions): Task {
  const { owner, image } = options;
  const { path, install } = image;
  return task({ title }, async (readers) => {
    const isPrebuilt = install.by === 'none' || install.by === 'copy';
    const [stat, defect] = await Promise.all([
      readers.host.stat(path),
      isPrebuilt ? readOsDiskDefect(readers.host, path) : readBootFileDefect(readers, options),
    ]);
    if (install.by === 'none') {
      if (defect)
        throw new UnusableFileError(
          `${path} is incomplete: ${defect}`,
          'replace it with a raw image of an installed OS, then rerun lab',
        );
      if (stat?.kind === 'file') return [];
      const hint = 'provide an image at that path, or set image.install to {debian: bookworm} in lab.yaml to build one';
      throw new UnusableFileError(
        `base image ${path} does not exist and will not be built, because image.install is "none"`,
        hint,
      );
    }
    if (install.by === 'copy') {
      if (!stat)
        return [
          {
            is: 'new',
            path,
            lab: owner.name,
            write: (tempPath) => planFileFetch(install, tempPath, options.sparseOptions),
          },
        ];
      const adopted = await planFileAdoption(readers.host, path, owner);
      if (defect) throw createIncompleteFileError(readers.host, path, defect);
      return adopted;
    }
    // An earlier step creates an empty sparse file. It cannot contain an OS until it has allocated blocks.
    if (stat && stat.allocated > 0 && (await isInstalled(readers, image, stat))) {
      if (!defect) return [];
      const rebuild = formatRecreateHint(readers.host, [path]);
      throw new UnusableFileError(
        `guests cannot boot: ${defect}`,
        advise('restore the file from a backup; alternatively, to rebuild it with the base image, ', rebuild),
      );
    }
    await assertImageReplaceable(readers, owner.name, path);
    return planBuild(options);
  });
}

/** Describes a kernel or initrd that is empty, or missing although guests need it. */
async function readBootFileDefect({ host }: HostReaders, { bootFiles, domainFile }: InstallOptions) {
  const paths = bootFiles.map(([, path]) => path);
  const [template, stats] = await Promise.all([
    host.readFile(domainFile),
    Promise.all(paths.map((path) => host.stat(path))),
  ]);
  const empty = paths.find((_, n) => stats[n]?.size === 0);
  if (empty) return `${empty} is empty`;
  // A template that has yet to be written falls back to pygrub if the first file, the kernel, is missing.
  const isNeeded = (path: string) => decodeText(template)?.includes(path) ?? stats[0] !== undefined;
  const missing = paths.find((path, n) => !stats[n] && isNeeded(path));
  return missing && `${missing} is missing`;
}

/**
 * Checks that an image is safe to overwrite. Data in an adopted image is never overwritten.
 * @throws UnmanagedObjectError if the image contains data and was not created by this lab
 */
async function assertImageReplaceable({ host }: HostReaders, name: string, path: string): Promise<void> {
  const [owner, previousOwner] = await Promise.all([
    readOwnershipXattr(host, path),
    readOwnershipXattr(host, path, 'before'),
  ]);
  if ((owner === name && previousOwner === undefined) || !(await hasImageData(host, path))) return;
  throw new UnmanagedObjectError(
    `${path} contains data that was not written by lab`,
    'to use the image as is, set image.install to "none" in lab.yaml; otherwise, move the file out of the way',
  );
}

/**
 * Returns whether the sandbox provided the image, which is then complete but has no ownership marker. Such an image
 * is only read, and `lab destroy` leaves it in place.
 */
export async function isSandboxProvidedImage(readers: HostReaders, image: Image): Promise<boolean> {
  const [stat, owner] = await Promise.all([
    readers.host.stat(image.path),
    readOwnershipXattr(readers.host, image.path),
  ]);
  return stat !== undefined && owner === undefined && (await isInstalled(readers, image, stat));
}

async function isInstalled(readers: HostReaders, image: Image, { size }: FileStat): Promise<boolean> {
  return size === image.bytes && (await readers.host.disk(image.path).readFile(imageMarkerPath)) !== undefined;
}

function planBuild({
  owner: { name: lab },
  image: { path, bytes },
  system,
  bootFiles,
}: InstallOptions): readonly Change[] {
  if (!system || 'source' in system) throw new Error('no OS to install was specified');
  const work = getWorkDirectoryPath(path, lab);
  const root = `${work}/root`;
  const replaceFile = (path: string, write: NewFileChange['write']): Change => ({
    is: 'new',
    path,
    lab,
    replaces: true,
    write,
  });
  return [
    replaceFile(path, (tempPath) => [
      ...planDebianBootstrap(system, { work, root }),
      ...bootFiles.map(([from, to]) => replaceFile(to, (copy) => [$`cp ${root + from} ${copy}`])),
      command(createExt4ImageArgv(root, tempPath, bytes), {
        diskBytes: typicalRootfsBytes,
        why: `create disk image ${path} from the installed files with mke2fs`,
      }),
      $`rm -rf --one-file-system ${work}`,
    ]),
  ];
}

/** An OCI image and the customisations to apply on top of it. */
export interface OciImageSpec {
  readonly source: OciSource;
  readonly files: DebianImageSpec['files'];
  /** Units that must not start at boot, as regular expressions. */
  readonly disabledUnits: readonly string[];
}
