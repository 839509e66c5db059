import { type Lab, listLabImages } from '../../src/config/lab.ts';
import type { Task } from '../../src/model/step.ts';
import { readOwnershipXattr } from '../../src/steps/ownership.ts';
import { requireCondition } from '../../src/steps/task.ts';

/** Lists the images that are copied from a file on the host. A sandbox receives such files from the local machine. */
export function listImageCopies(lab: Lab): readonly { readonly from: string; readonly path: string }[] {
  if (lab.ownsHosts) return [];
  return listLabImages(lab).flatMap(({ install, path }) =>
    install.by === 'copy' && install.from.startsWith('/') ? { from: install.from, path } : [],
  );
}

/**
 * Checks that the images that lab does not build itself are available.
 * @param isRebuild - whether to ignore existing copies, because they are about to be destroyed
 */
export const requireImageSources = (lab: Lab, { isRebuild = false } = {}): Task =>
  requireCondition('Check that the prebuilt images exist', async ({ host }) => {
    const { image } = lab;
    if (isRebuild && image.install.by === 'none' && (await readOwnershipXattr(host, image.path)) === lab.name)
      return {
        message: `the edits require a rebuild, which would delete ${image.path}, but image.install is "none"`,
        hint: 'revert the edits, or set image.install in lab.yaml so that the base image can be built again',
      };
    for (const { from, path } of listImageCopies(lab)) {
      const [source, copy] = await Promise.all([host.stat(from), host.stat(path)]);
      if (source || (copy && !isRebuild)) continue;
      return {
        message: `prebuilt image ${from} does not exist on ${host.name}`,
        hint: 'copy the image to that path, or correct image.install.copy in lab.yaml',
      };
    }
    return undefined;
  });
