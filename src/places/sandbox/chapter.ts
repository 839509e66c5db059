import { listRequiredHostPackages } from '../../../recipes/0-prerequisites.ts';
import { type Image, type Lab, listLabImages } from '../../config/lab.ts';
import { getGuestImageSpec } from '../../drivers/index.ts';
import type { Chapter } from '../../model/step.ts';
import { getDebianPackageName } from '../../steps/package-names.ts';
import { assertDefined } from '../../util/assert-defined.ts';
import type { GuestImageSpec } from './host/images.ts';
import { sandboxChapter } from './host/steps.ts';
import { getOuterSandboxLab } from './outer-lab.ts';

/** Builds the chapter that creates the sandbox. */
export function buildSandboxChapter(lab: Lab): Chapter {
  const outer = getOuterSandboxLab(lab);
  const guestImages = listGuestImages(lab);
  const dom0 = outer === lab ? undefined : { lab, packages: listRequiredHostPackages(lab).map(getDebianPackageName) };
  const hostPackages = listRequiredHostPackages(outer).map(getDebianPackageName);
  return sandboxChapter({ lab: outer, hostPackages, guestImages, dom0 });
}

/**
 * Combines an image with its OS definition. The user's packages normally form a separate layer, but are included in
 * the OS image if the server cannot build images.
 */
export function resolveGuestImage(lab: Lab, image: Image): GuestImageSpec {
  if (!('suite' in image.install) || lab.machine?.buildsImages === false)
    return { image, ...getGuestImageSpec(lab, image), layer: [] };
  return { image, ...getGuestImageSpec(lab, { ...image, packages: [] }), layer: [...new Set(image.packages)].sort() };
}

/** Lists the images that a sandbox needs. For containers, these are the distinct root filesystems in use. */
function listGuestImages(lab: Lab): readonly GuestImageSpec[] {
  if (lab.guestCapabilities.hasDisks) return listLabImages(lab).map((image) => resolveGuestImage(lab, image));
  const used = listLabImages({ ...lab, image: assertDefined(lab.guests[0], 'the first guest').image });
  const all = used.map((image) => resolveGuestImage(lab, image));
  return [...new Map(all.map((guestImage) => [guestImage.shared?.directory, guestImage])).values()];
}
