import { readMark, withSeal } from '../src/formats/seal.ts';
import { file, textOf } from '../src/model/change.ts';
import type { Chapter, Node, Step } from '../src/model/step.ts';
import { type Image, imagesOf, type LabOnHost, type LabHost } from '../src/config/lab.ts';
import { ownerLine } from '../src/steps/domain-file.ts';
import { missingDirectories } from '../src/steps/marks.ts';
import { installedImage } from '../src/steps/installed-image.ts';
import { driversFor, guestSystem } from '../src/drivers/index.ts';
import { step } from '../src/steps/step.ts';
import { Recipe } from '../src/steps/recipe.ts';
import { chapterIds } from './ids.ts';

/** The path of the default domain file. lab copies it for each guest that has this image. */
export const defaultDomainFile = (host: LabHost, image: Image): string => `${host.domainFiles}/Default${image.suffix}`;

/** Installs the systems that the guests are cloned from: the default image, and those that only some guests have. */
export function theDefaultImage(lab: LabOnHost, after: readonly Node[]): Chapter {
  const { hypervisor } = driversFor(lab);
  const on = lab.host.name;
  const recipe = new Recipe(chapterIds.defaultImage, 'The default image');

  for (const image of imagesOf(lab)) {
    const { install, path, suffix } = image;
    const installer = install.by === 'virtInstall' ? hypervisor.install?.(lab, install) : undefined;

    // "Install the default image."
    // "virt-install"
    const started = recipe.addOn(on, `3.install${suffix}`, after, installer?.start);
    const ended = recipe.addOn(on, `3.install${suffix}-ended`, started, installer?.ended);
    const finished = recipe.addOn(on, `3.install${suffix}-finished`, ended, installer?.finished);

    // Without an installer, lab builds the system with `mmdebstrap`, or copies a finished image.
    // The image gets the cluster packages, which are turned off at boot.
    // The sandbox has brought the systems of containers.
    if (!installer && !hypervisor.sharedSystems) {
      const placed = { id: `3.install${suffix}`, title: `Install ${path}`, on, after };
      recipe.add(installedImage(placed, { owner: lab, image, ...guestSystem(lab, image) }));
    }

    // An installer writes the default domain file. So lab reads that file only after the installation.
    recipe.add(defaultDomain(lab, image, [...after, ...started, ...ended, ...finished]));
  }

  return recipe.chapter;
}

/**
 * Writes the default domain file if there is none. If lab's virt-install wrote it, this step adds the mark of the lab.
 */
export function defaultDomain(lab: LabOnHost, image: Image, after: readonly Node[]): Step {
  const { hypervisor } = driversFor(lab);
  // The path is the same on each host.
  const path = defaultDomainFile(lab.firstHost, image);
  const placed = { id: `3.domain-file${image.suffix}`, title: `Write ${path}`, on: lab.host.name, after };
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

/**
 * Whether lab's virt-install wrote this domain file.
 * Such a file contains the uuid of the default image, and no mark yet.
 */
export function byOurInstaller(text: string, image: Image): boolean {
  return image.install.by === 'virtInstall' && readMark(text) === undefined && text.includes(image.uuid);
}
