import { $, type CommandChange } from '../../../model/change.ts';
import { RefusedError, UnmanagedObjectError, UnusableFileError } from '../../../model/errors.ts';
import type { HostReader } from '../../../model/host.ts';
import { hasImageData } from '../../../facts/image-data.ts';
import { readRootFilesystemOffset } from '../../../facts/image-root.ts';
import { formatAdoptArgs, createUnmanagedError, readOwnershipXattr } from '../../../steps/ownership.ts';
import { waitForCondition, task } from '../../../steps/task.ts';
import type { Task } from '../../../model/step.ts';
import type { Image, Lab } from '../../../config/lab.ts';
import { readXmDomains } from './xm-list.ts';
import { typicalRootfsBytes } from '../../../images/debian-image.ts';
import { formatRecreateHint } from '../../../steps/incomplete-files.ts';

/** The name of the domain in which virt-install runs the installer. */
const installerDomainName = 'Default';

/** Reads the running installer's domain, which may belong to another lab. Returns undefined if there is none. */
export const readInstallerDomain = async (host: HostReader) =>
  (await readXmDomains(host)).find((domain) => domain.name === installerDomainName);

/** lab creates this file after a successful installation. */
const installedMarkerPath = (image: Image) => `${image.path}.installed`;

async function readProgress(host: HostReader, image: Image) {
  const [done, isWritten, installer] = await Promise.all([
    host.stat(installedMarkerPath(image)),
    hasImageData(host, image.path),
    readInstallerDomain(host),
  ]);
  return { done, isWritten, installer };
}

/**
 * Starts the installer, unless the image already contains data.
 * @param install - a virt-install(1) command
 */
export function ensureInstallerStarted({ image }: Lab, install: CommandChange): Task {
  return task({ title: `Install the OS on ${image.path}` }, async ({ host }) => {
    const { done, isWritten, installer } = await readProgress(host, image);
    if (installer && installer.uuid !== image.uuid)
      throw new UnmanagedObjectError(
        'cannot start the installer: ' +
          `a Xen domain named ${installerDomainName} already exists and is not part of this lab`,
        installer.disks.includes(image.path)
          ? `that domain is using ${image.path}; once its installation has finished, ` +
              `run this on ${host.name}: xm shutdown ${installerDomainName}\nrerun lab once it is off`
          : `wait for that domain to shut down, or rename it: xm rename ${installerDomainName} OTHER`,
      );
    if (isWritten || installer) return [];
    // The marker outlives an image that was removed or wiped.
    const staleMarker = done ? [$`rm -f ${installedMarkerPath(image)}`] : [];
    return [...staleMarker, { ...install, creates: image.path, diskBytes: typicalRootfsBytes }];
  });
}

/** Waits for the installer to finish. On RHEL 5, virt-install returns while it is still running. */
export function waitForInstaller({ image }: Lab): Task {
  const settle = {
    timeoutMs: 7_200_000,
    hint: `to watch the installer, run this on dom0: xm console ${installerDomainName}`,
  };
  return waitForCondition('Wait for the installer to finish', settle, async ({ host }) => {
    const { done, isWritten, installer } = await readProgress(host, image);
    if (done && isWritten) return undefined;
    if (installer) return `the installer is running (xm console ${installerDomainName})`;
    return isWritten ? undefined : 'nothing has been installed yet';
  });
}

/** Checks that the image can boot, and records that the installation is complete. */
export function ensureInstallationRecorded({ name: lab, image, adopt = [] }: Lab): Task {
  return task({ title: 'Verify that the image is bootable' }, async ({ host }) => {
    const [done, owner, { isWritten, installer }] = await Promise.all([
      readOwnershipXattr(host, installedMarkerPath(image)),
      readOwnershipXattr(host, image.path),
      readProgress(host, image),
    ]);
    if (done === lab && isWritten) return [];
    if (isWritten && owner !== lab && !adopt.includes(image.path))
      throw createUnmanagedError(
        image.path,
        owner,
        formatAdoptArgs(adopt, image.path),
        'use the image as is by setting image.install to "none" in lab.yaml',
      );
    if (isWritten && !installer) await assertRootFilesystem(host, image.path);
    return [{ is: 'new', path: installedMarkerPath(image), lab, write: (at) => [$`touch ${at}`] }];
  });
}

/** @throws UnusableFileError if the installer did not leave a root filesystem that lab can use */
async function assertRootFilesystem(host: HostReader, path: string): Promise<void> {
  try {
    await readRootFilesystemOffset(host, path);
  } catch (error) {
    if (!(error instanceof RefusedError)) throw error;
    const reinstall = `to reinstall the OS, ${formatRecreateHint(host, [path])}`;
    throw new UnusableFileError(error.message, [error.hint, reinstall].join('\n'));
  }
}
