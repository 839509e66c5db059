import type { Image, Lab, LabHost } from '../../src/config/lab.ts';
import { getDrivers } from '../../src/drivers/index.ts';
import { inspectDomainFile } from '../../src/formats/domain-file.ts';
import { parseOwnershipMarker, addMarkerChecksum } from '../../src/formats/ownership-marker.ts';
import { file, decodeText } from '../../src/model/change.ts';
import type { Task } from '../../src/model/step.ts';
import { renderDomainOwnerMarker } from '../../src/steps/domain-file.ts';
import { planMissingDirectories } from '../../src/steps/ownership.ts';
import { task } from '../../src/steps/task.ts';
import { createIncompleteFileError } from '../../src/steps/incomplete-files.ts';

/** Returns the path of an image's `Default` domain config file, the template for guests that use the image. */
export const getBaseDomainFilePath = (host: LabHost, image: Image): string =>
  `${host.domainFiles}/Default${image.suffix}`;

/**
 * Writes the `Default` domain config file if missing, or adds the ownership marker after lab's virt-install run.
 */
export function ensureBaseDomainFile(lab: Lab, image: Image): Task {
  const { hypervisor } = getDrivers(lab);
  // The path is the same on every host.
  const path = getBaseDomainFilePath(lab.firstHost, image);
  return task({ title: `Write ${path}` }, async (readers) => {
    const bytes = await readers.host.readFile(path);
    if (bytes?.length === 0) throw createIncompleteFileError(readers.host, path, 'it is empty');
    const text = decodeText(bytes) ?? (await hypervisor.defaultDomainFile(readers, { image, network: lab.network }));
    // Leave an existing file untouched unless lab's virt-install run wrote it.
    if (bytes !== undefined && !isWrittenByOurInstaller(text, image)) return [];
    return [
      ...(await planMissingDirectories(readers.host, lab.firstHost.domainFiles, lab.name)),
      file(path, 0o644, addMarkerChecksum(renderDomainOwnerMarker(lab.name, text) + text, path), bytes),
    ];
  });
}

/**
 * Returns whether lab's virt-install run wrote this domain config file. Such a file sets the base image's UUID
 * but has no ownership marker yet.
 */
export function isWrittenByOurInstaller(text: string, image: Image): boolean {
  if (image.install.by !== 'virtInstall' || parseOwnershipMarker(text) !== undefined) return false;
  return inspectDomainFile(text, 'Default').entries.get('uuid')?.value === image.uuid;
}
