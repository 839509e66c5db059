import { basename, join } from 'node:path/posix';
import type { Lab, SandboxMachine } from '../../../config/lab.ts';
import type { HostReader } from '../../../model/host.ts';
import type { RecipeBuilder } from '../../../steps/chapter.ts';
import { type ImageBuildSpec, ensureCachedImage, ensureImageUploaded, type ImageLocations } from '../cached-image.ts';
import { getLocalMachine } from '../machines.ts';
import { type GuestImageSpec, createGuestBuildSpec, createPackageLayerSpec } from './images.ts';
import { listSandboxHosts, type SandboxPaths } from './paths.ts';
import { hasContainerRootfs } from './container-rootfs.ts';
import { formatTruncatedList } from '../../../util/text.ts';
import { getLabStateDirectory } from '../../../labs/user-directories.ts';

/** Creates an `isUsed` callback that treats an image as in use once `path` exists. */
export const createPathExistsProbe = (path: string) => async (host: HostReader) =>
  (await host.stat(path)) !== undefined;

/** Returns the name of an image as shown in step titles. */
export const formatImageTitle = ({ image: { install, path } }: GuestImageSpec) =>
  install.by === 'oci' ? install.from : basename(path);

/** Calls `createImageBuilder` for a guest image. */
export function createGuestImageBuilder(lab: Lab, guestImage: GuestImageSpec) {
  const sandboxHosts = listSandboxHosts(lab);
  const [{ machine, images }] = sandboxHosts;
  const { shared, image } = guestImage;
  const isUsed = shared
    ? (host: HostReader) => hasContainerRootfs(host, sandboxHosts, shared)
    : createPathExistsProbe(images);
  const options = { name: `guests-image${image.suffix}`, title: `guest image ${formatImageTitle(guestImage)}`, isUsed };
  return createImageBuilder(lab, createGuestBuildSpec(guestImage, machine.processor), options);
}

/** Returns the lab's copies of a guest image's parts: the root filesystem and the user's package layer. */
export function getGuestImagePaths({ systems, machine }: SandboxPaths, guestImage: GuestImageSpec) {
  const system = join(systems, createGuestBuildSpec(guestImage, machine.processor).name);
  const layer = createPackageLayerSpec(guestImage, system);
  return { system, layer, all: layer ? [system, join(systems, layer.name)] : [system] };
}

/** Adds the steps that prepare a guest image, including the user's packages. */
export function addGuestImageSteps(recipe: RecipeBuilder, lab: Lab, guestImage: GuestImageSpec): void {
  const [sandboxHost] = listSandboxHosts(lab);
  createGuestImageBuilder(lab, guestImage).write(recipe);
  const { layer } = getGuestImagePaths(sandboxHost, guestImage);
  if (!layer) return;
  // A sandbox keeps its original root filesystems. Packages added later are installed by steps/guest-setup.ts.
  const isUsed = createPathExistsProbe(guestImage.shared ? join(sandboxHost.layers, '0') : sandboxHost.images);
  const title = `the package layer (${formatTruncatedList(guestImage.layer)})`;
  createImageBuilder(lab, layer, { name: `layer${guestImage.image.suffix}`, title, isUsed }).write(recipe);
}

interface ImageBuilderOptions {
  /** The step ID suffix, and the image's name in the step title. */
  readonly name: string;
  readonly title: string;
  readonly isUsed: (host: HostReader) => Promise<boolean>;
}

/**
 * Decides where to build an image.
 * @returns `write`, which adds the build step and, if the sandbox's machine cannot build the image, an upload step;
 *   and `places`, the image's paths on each machine involved
 */
export function createImageBuilder(lab: Lab, image: ImageBuildSpec, { name, title, isUsed }: ImageBuilderOptions) {
  const [{ machine, systems, stagingSuffix }] = listSandboxHosts(lab);
  const getLocations = (target: SandboxMachine, labCopy: string): ImageLocations => {
    const cached = join(target.cache, image.name);
    return { machine: target, labCopy, cached, cacheStaging: cached + stagingSuffix };
  };
  const buildsInPlace = image.fetch ? !machine.login : machine.buildsImages;
  const forSandbox = getLocations(machine, join(systems, image.name));
  const forBuild = buildsInPlace
    ? forSandbox
    : getLocations(getLocalMachine(), join(getLabStateDirectory(lab.name), image.name + stagingSuffix));
  const request = { forSandbox, forBuild, isUsed };
  function write({ on }: RecipeBuilder): void {
    const buildMachine = on(forBuild.machine.name);
    const build = buildMachine.step(name, ensureCachedImage(`Prepare ${title}`, image, request));
    if (!buildsInPlace) buildMachine.step(`${name}-copy`, ensureImageUploaded(`Copy ${title}`, build, request));
  }
  return { write, places: [...new Set([forSandbox, forBuild])] };
}
