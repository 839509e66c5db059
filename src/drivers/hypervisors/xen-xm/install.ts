import { findUserAppendedText, parseOwnershipMarker } from '../../../formats/ownership-marker.ts';
import { $, type Change, command, type CommandChange, decodeText } from '../../../model/change.ts';
import { LabError, RefusedError, UnmanagedObjectError, UnusableFileError } from '../../../model/errors.ts';
import type { HostReader } from '../../../model/host.ts';
import { hasImageData } from '../../../facts/image-data.ts';
import { createImageFileReader, readRootFilesystemOffset } from '../../../facts/image-root.ts';
import { listNamesToAdopt, createUnmanagedError, readOwnershipXattr } from '../../../steps/ownership.ts';
import { waitForCondition, task } from '../../../steps/task.ts';
import type { Task } from '../../../model/step.ts';
import type { Image, Lab } from '../../../config/lab.ts';
import { readXmDomains } from './xm-list.ts';
import { typicalRootfsBytes } from '../../../steps/images/debian-image.ts';
import { assertDefined } from '../../../util/assert-defined.ts';
import { formatRecreateHint } from '../../../steps/incomplete-files.ts';
import { findSecrets } from '../../../model/secret-layouts.ts';
import { advise, labUp, verbatim, joinOptionalHints } from '../../../model/hint.ts';

/** The name of the domain in which virt-install runs the installer. */
const installerDomainName = 'Default';

/** Reads the running installer's domain, which may belong to another lab. Returns undefined if there is none. */
export const readInstallerDomain = async (host: HostReader) =>
  (await readXmDomains(host)).find((domain) => domain.name === installerDomainName);

/** lab creates this file after a successful installation. */
const installedMarkerPath = (image: Image) => `${image.path}.installed`;

/** virt-install writes this file when the installer starts, and refuses to run again while it exists. */
const installerDomainFile = `/etc/xen/${installerDomainName}`;

/** Anaconda writes this file after the packages and the boot loader. */
const anacondaRecordPath = '/root/anaconda-ks.cfg';

async function readProgress(host: HostReader, image: Image) {
  const [done, isWritten, installer, domainFile] = await Promise.all([
    host.stat(installedMarkerPath(image)),
    hasImageData(host, image.path),
    readInstallerDomain(host),
    host.readFile(installerDomainFile),
  ]);
  return { done, isWritten, installer, domainFile: decodeText(domainFile) };
}

/** Reads whether lab created the image, as opposed to adopting it. Only then may lab replace it. */
async function isCreatedByLab(host: HostReader, { name, image }: Lab): Promise<boolean> {
  const [owner, previousOwner] = await Promise.all([
    readOwnershipXattr(host, image.path),
    readOwnershipXattr(host, image.path, 'before'),
  ]);
  return owner === name && previousOwner === undefined;
}

/** Reads why an installation that has ended left no usable OS. Returns undefined if it is complete. */
async function readInstallationDefect(host: HostReader, { path }: Image): Promise<string | undefined> {
  if (!(await hasImageData(host, path))) return `${path} is still blank`;
  const rootError = await readRootFilesystemError(host, path);
  if (rootError) return rootError.message;
  const record = await createImageFileReader(host, path).stat(anacondaRecordPath);
  return record ? undefined : `${path} has no ${anacondaRecordPath}, which the installer writes at the end`;
}

async function readRootFilesystemError(host: HostReader, path: string): Promise<RefusedError | undefined> {
  try {
    await readRootFilesystemOffset(host, path);
    return undefined;
  } catch (error) {
    if (error instanceof RefusedError) return error;
    throw error;
  }
}

/** Returns the change that replaces a partly installed image with a blank one. */
function planBlankImage({ name: lab, image }: Lab, bytes: number, defect: string): Change {
  const write = (path: string) => [$`dd if=/dev/null of=${path} bs=1 count=0 seek=${String(bytes)}`];
  const destroys = `the incomplete installation (${defect})`;
  return { is: 'new', path: image.path, lab, mode: 0o600, write, replaces: true, destroys };
}

/**
 * Returns the change that removes the domain config file of an earlier installation, if there is one.
 * @throws UnmanagedObjectError if the file belongs to another domain
 */
function planDomainFileRemoval(host: HostReader, image: Image, text: string | undefined): readonly Change[] {
  if (text === undefined) return [];
  if (!text.includes(image.uuid))
    throw new UnmanagedObjectError(
      `cannot start the installer: ${installerDomainFile} already exists and is not part of this lab`,
      advise(
        `to move the file aside, run this on ${host.name}: `,
        verbatim(`mv -i ${installerDomainFile} /root/${installerDomainName}.old`),
      ),
    );
  const isEdited = parseOwnershipMarker(text) !== undefined && findUserAppendedText(text) !== '';
  const destroys = isEdited ? `your changes to ${installerDomainFile}` : undefined;
  return [command(['rm', '-f', installerDomainFile], { destroys })];
}

/**
 * virt-install(1) takes URLs only as arguments, which every user of the host can read.
 * @throws UnusableFileError if lab.yaml has credentials in one of them
 */
function assertNoSecretArguments({ argv }: CommandChange): void {
  const withSecret = argv.find((word) => findSecrets(word).length > 0);
  if (withSecret === undefined) return;
  throw new UnusableFileError(
    `cannot start the installer: other users could read the credentials in ${withSecret}`,
    'remove them from image.install.virtInstall in lab.yaml, and let the server admit the lab by its addresses',
  );
}

/**
 * Starts the installer, unless the image already has an OS. An installation that failed is repeated.
 * @param install - a virt-install(1) command
 */
export function ensureInstallerStarted(lab: Lab, install: CommandChange): Task {
  const { image } = lab;
  return task({ title: `Install the OS on ${image.path}` }, async ({ host }) => {
    const { done, isWritten, installer, domainFile } = await readProgress(host, image);
    if (installer && installer.uuid !== image.uuid)
      throw new UnmanagedObjectError(
        'cannot start the installer: ' +
          `a Xen domain named ${installerDomainName} already exists and is not part of this lab`,
        installer.disks.includes(image.path)
          ? advise(
              `that domain is using ${image.path}; once its installation has finished, run this on ${host.name}: `,
              verbatim(`xm shutdown ${installerDomainName}`),
              '\nrerun lab once it is off',
            )
          : `wait for that domain to shut down, or rename it: xm rename ${installerDomainName} OTHER`,
      );
    if (installer || (isWritten && done)) return [];
    const mayBePartial = isWritten && (await isCreatedByLab(host, lab));
    const defect = mayBePartial ? await readInstallationDefect(host, image) : undefined;
    if (isWritten && defect === undefined) return [];
    assertNoSecretArguments(install);
    return [
      ...(defect === undefined ? [] : [planBlankImage(lab, assertDefined(image.bytes, "the image's size"), defect)]),
      // The marker outlives an image that was removed or wiped.
      ...(done ? [$`rm -f ${installedMarkerPath(image)}`] : []),
      ...planDomainFileRemoval(host, image, domainFile),
      { ...install, creates: image.path, diskBytes: typicalRootfsBytes },
    ];
  });
}

/** Waits for the installer to finish. On RHEL 5, virt-install returns while it is still running. */
export function waitForInstaller({ image }: Lab): Task {
  const settle = {
    timeoutMs: 7_200_000,
    hint: advise(
      'to watch the installer, run this on dom0: ',
      verbatim(`xm console ${installerDomainName}`),
      '\nto make the next lab up start it afresh, run this on dom0: ',
      verbatim(`xm destroy ${installerDomainName}`),
    ),
  };
  return waitForCondition('Wait for the installer to finish', settle, async ({ host }) => {
    const { done, isWritten, installer, domainFile } = await readProgress(host, image);
    if (done && isWritten) return undefined;
    if (installer) return `the installer is running (xm console ${installerDomainName})`;
    // If the installer has run and left nothing, the next step says so.
    return isWritten || domainFile !== undefined ? undefined : 'nothing has been installed yet';
  });
}

/** Checks that the image can boot, and records that the installation is complete. */
export function ensureInstallationRecorded(lab: Lab): Task {
  const { name, image, adopt = [] } = lab;
  const check: Change = {
    is: 'act',
    message: 'check that the installation is complete',
    creates: image.path,
    act: (host) => assertInstallationComplete(host, image),
  };
  return task({ title: 'Verify that the image is bootable' }, async ({ host }) => {
    const [done, owner, { isWritten, installer }] = await Promise.all([
      readOwnershipXattr(host, installedMarkerPath(image)),
      readOwnershipXattr(host, image.path),
      readProgress(host, image),
    ]);
    if (done === name && isWritten) return [];
    if (isWritten && owner !== name && !adopt.includes(image.path))
      throw createUnmanagedError(
        image.path,
        owner,
        listNamesToAdopt(adopt, image.path),
        'use the image as is by setting image.install to "none" in lab.yaml',
      );
    const record: Change = { is: 'new', path: installedMarkerPath(image), lab: name, write: (at) => [$`touch ${at}`] };
    if (!isWritten || (await isCreatedByLab(host, lab))) return [check, record];
    if (!installer) await assertRootFilesystem(host, image.path);
    return [record];
  });
}

/** @throws LabError if lab's installer has ended without leaving a usable OS */
async function assertInstallationComplete(host: HostReader, image: Image): Promise<void> {
  const defect = await readInstallationDefect(host, image);
  if (defect === undefined) return;
  throw new LabError(
    `the installation failed: ${defect}`,
    advise(
      'check the kickstart file and the URLs under image.install in lab.yaml; to repeat the installation, run: ',
      labUp,
    ),
  );
}

/** @throws UnusableFileError if an adopted image has no root filesystem that lab can use */
async function assertRootFilesystem(host: HostReader, path: string): Promise<void> {
  const error = await readRootFilesystemError(host, path);
  const reinstall = advise('to reinstall the OS, ', formatRecreateHint(host, [path]));
  if (error) throw new UnusableFileError(error.message, joinOptionalHints([error.advice, reinstall], '\n'));
}
