import { readMark, withSeal } from '../src/formats/seal.ts';
import { file, textOf } from '../src/model/change.ts';
import type { Chapter, Node, Step } from '../src/model/step.ts';
import { type Image, imagesOf, type LabOnHost, type LabHost } from '../src/lab/lab.ts';
import { ownerLine } from '../src/steps/domain-file.ts';
import { missingDirectories } from '../src/steps/marks.ts';
import { installedImage } from '../src/steps/installed-image.ts';
import { driversFor, guestSystem } from '../src/drivers/index.ts';
import { placesOn, step } from '../src/steps/step.ts';

/** The path of the default domain file. lab copies it for each guest that has this image. */
export const defaultDomainFile = (host: LabHost, image: Image): string => `${host.domainFiles}/Default${image.suffix}`;

/**
 * Installs the systems that the guests are cloned from: the default image, and those that only some guests have. The cookbook:
 * "This way you only have to run the installer once."
 */
export function theDefaultImage(lab: LabOnHost, after: readonly Node[]): Chapter {
  const nodes = imagesOf(lab).flatMap((image) => oneImage(lab, image, after));
  return { id: '3', title: 'The default image', nodes };
}

function oneImage(lab: LabOnHost, image: Image, after: readonly Node[]): readonly Step[] {
  const { install, path, suffix } = image;
  const placed = placesOn('3', lab.host.name)(`install${suffix}`, `Install ${path}`, after);
  const { hypervisor } = driversFor(lab);
  const installed =
    install.by === 'virtInstall' && hypervisor.install
      ? hypervisor.install(lab, install, placed)
      : [installedImage(placed, { owner: lab, image, ...guestSystem(lab, image) })];
  // virt-install writes the default domain file. So lab reads that file only after the installation.
  return [...installed, defaultDomain(lab, image, install.by === 'virtInstall' ? [...after, ...installed] : after)];
}

/** Writes the default domain file if there is none. If lab's virt-install wrote it, this step adds the mark of the lab. */
export function defaultDomain(lab: LabOnHost, image: Image, after: readonly Node[]): Step {
  const { hypervisor } = driversFor(lab);
  // The path is the same on each host.
  const path = defaultDomainFile(lab.firstHost, image);
  const placed = placesOn('3', lab.host.name)(`domain-file${image.suffix}`, `Write ${path}`, after);
  return step(placed, async (readers) => {
    const bytes = await readers.host.readFile(path);
    const text = textOf(bytes) ?? (await hypervisor.defaultDomainFile(readers, { image, network: lab.network }));
    // lab only reads an existing default domain file. It changes the file only if its own virt-install wrote it.
    if (bytes !== undefined && !byOurInstaller(text, image)) return [];
    return [
      ...(await missingDirectories(readers.host, lab.firstHost.domainFiles, lab.name)),
      file(path, 0o644, withSeal(ownerLine(lab.name, text) + text, path), bytes),
    ];
  });
}

/** Whether lab's virt-install wrote this domain file. Such a file contains the uuid of the default image, and no mark yet. */
export function byOurInstaller(text: string, image: Image): boolean {
  return image.install.by === 'virtInstall' && readMark(text) === undefined && text.includes(image.uuid);
}
