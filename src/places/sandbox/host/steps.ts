import { basename, dirname, join } from 'node:path/posix';
import type { Image, Lab, SandboxMachine } from '../../../config/lab.ts';
import { getMountCopyReason } from '../../../config/mounts.ts';
import { command } from '../../../model/change.ts';
import type { Chapter } from '../../../model/step.ts';
import { chapter, type RecipeBuilder } from '../../../steps/chapter.ts';
import { ensurePackagesInstalled } from '../../../steps/packages.ts';
import type { ImageBuildSpec } from '../cached-image.ts';
import { createDom0BuildSpec, createDom0ImageSpec, planDom0Disks } from '../dom0/image.ts';
import { addDom0BootSteps } from '../dom0/steps.ts';
import { removeSandboxDirCommand } from '../namespaces.ts';
import { createSandboxImageSpec, type GuestImageSpec, createSandboxBuildSpec } from './images.ts';
import { type SandboxHost, listSandboxHosts } from './paths.ts';
import {
  ensureSandboxDirectories,
  ensureSandboxNetwork,
  ensureDiskImagesCopied,
  ensureSandboxHostsLinked,
  ensureEgressRoutes,
} from './provision.ts';
import { ensureDirectoriesShared } from './shares.ts';
import { ensureSandboxHostStarted } from './start.ts';
import { ensureRootfsCopied, ensureImageTagsRecorded } from './container-rootfs.ts';
import { listOciSources } from '../../../config/oci.ts';
import { ociToolPackages } from '../oci/index.ts';
import {
  createImageBuilder,
  createPathExistsProbe,
  getGuestImagePaths,
  formatImageTitle,
  addGuestImageSteps,
} from './image-build.ts';

/**
 * Returns the packages that a machine needs in order to run a sandbox.
 * @param images - the guest images
 */
export const listSandboxPackages = (
  { isRoot, buildsImages, login }: SandboxMachine,
  images: readonly Image[],
): readonly string[] => [
  ...(buildsImages ? ['mmdebstrap', 'debian-archive-keyring', 'e2fsprogs'] : []),
  'slirp4netns',
  'iproute2',
  'procps',
  'openssh-client',
  // Provides /etc/hosts, which `lab test` mounts over to add the guests' names.
  'netbase',
  ...(isRoot ? [] : ['uidmap']),
  ...(!login && images.some(({ install }) => install.by === 'oci') ? ociToolPackages : []),
];

interface SandboxChapterOptions {
  /** The lab that runs directly on the sandbox hosts. */
  readonly lab: Lab;
  /** The Debian packages that the recipes need on the host. */
  readonly hostPackages: readonly string[];
  /** The images that guests are cloned from, starting with the base image. */
  readonly guestImages: readonly GuestImageSpec[];
  /**
   * Set for a Xen host. In that case dom0 is the only guest in `lab`, `dom0.lab` is the lab that runs on dom0, and
   * `guestImages` belong to that inner lab.
   */
  readonly dom0?: { readonly lab: Lab; readonly packages: readonly string[] };
}

/** Returns the `sandbox` chapter, which creates and starts the sandbox hosts before the numbered chapters run. */
export function sandboxChapter(chapterOptions: SandboxChapterOptions): Chapter {
  const { lab, guestImages, dom0 } = chapterOptions;
  const sandboxHosts = listSandboxHosts(lab);
  const [first, ...others] = sandboxHosts;
  const singleHostTitle = dom0 ? 'Xen host in a VM' : 'host in a container';

  return chapter('sandbox', `Sandbox: ${others.length > 0 ? 'hosts in containers' : singleHostTitle}`, (recipe) => {
    const { on, forEach } = recipe;
    const machine = on(first.machine.name);
    addFileSteps(recipe, chapterOptions, addImageBuildSteps(recipe, chapterOptions));

    const copied = guestImages.flatMap(({ image: { install } }) => (install.by === 'copy' ? [install.from] : []));
    const start = (sandboxHost: SandboxHost) => {
      const options = {
        images: dirname(lab.image.path),
        copied,
        others: sandboxHosts.filter((other) => other !== sandboxHost),
      };
      return machine.step(
        'run',
        ensureSandboxHostStarted(`Start ${others.length > 0 ? sandboxHost.name : 'the sandbox'}`, sandboxHost, options),
      );
    };
    // The first host creates the user namespace, and the others join it.
    const running = { after: [start(first), ...forEach(others, start)] };
    forEach(others, (other) =>
      machine.step('link', ensureSandboxHostsLinked(`Connect ${first.name} to ${other.name}`, first, other)),
    );

    // This step also removes stale mounts, so it runs even if none are configured.
    if (getMountCopyReason(lab) === undefined)
      forEach(sandboxHosts, (sandboxHost) =>
        machine.step('mounts', ensureDirectoriesShared(sandboxHost, lab.mounts), running),
      );

    // Only the first host needs outbound networking, because it is every guest's default gateway.
    if (lab.networks.some(({ made }) => made?.internet)) {
      const online = machine.step('network', ensureSandboxNetwork(first, lab), running);
      machine.step('servers', ensureEgressRoutes(first, lab), { after: [online] });
    }

    if (dom0) addDom0BootSteps(recipe, dom0.lab, lab);
  })([]);
}

/** The image builds for the sandbox host and dom0. */
interface HostBuilds {
  readonly root: ImageBuildSpec;
  readonly xen?: ImageBuildSpec;
}

/** Adds the steps that install dependencies and build the sandbox host, guest and dom0 images. */
function addImageBuildSteps(
  recipe: RecipeBuilder,
  { lab, hostPackages, guestImages, dom0 }: SandboxChapterOptions,
): HostBuilds {
  const [{ machine, host, images }] = listSandboxHosts(lab);
  const root = createSandboxBuildSpec(createSandboxImageSpec(hostPackages, lab.archive));
  const xen = dom0 && createDom0BuildSpec(createDom0ImageSpec(dom0.packages, lab.archive));

  // Packages are installed only locally. On a remote machine, `assertSandboxRequirements` reports missing ones.
  const tools = listSandboxPackages(
    machine,
    guestImages.map(({ image }) => image),
  );
  if (!machine.login)
    recipe.on(machine.name).step('packages', ensurePackagesInstalled('Install the sandbox dependencies', tools));

  const builds = [
    createImageBuilder(lab, root, {
      name: 'host-image',
      title: 'the sandbox host image',
      isUsed: createPathExistsProbe(join(host, 'root')),
    }),
    ...guestImages.map((guest) => ({ write: () => addGuestImageSteps(recipe, lab, guest) })),
    ...(xen
      ? [
          createImageBuilder(lab, xen, {
            name: 'dom0-image',
            title: 'the dom0 image',
            isUsed: createPathExistsProbe(images),
          }),
        ]
      : []),
  ];
  recipe.inParallel(builds, ({ write }) => write(recipe));
  return { root, xen };
}

/** Adds the steps that create the sandbox hosts' directories and copy the images into them. */
function addFileSteps(
  { on }: RecipeBuilder,
  { lab, guestImages }: SandboxChapterOptions,
  { root, xen }: HostBuilds,
): void {
  const sandboxHosts = listSandboxHosts(lab);
  const [first] = sandboxHosts;
  const { machine } = first;
  const { step } = on(machine.name);
  const target = sandboxHosts.length > 1 ? 'sandbox hosts' : 'sandbox';
  const getLabCopy = ({ name }: ImageBuildSpec) => join(first.systems, name);
  const getRootfsPath = (guest: GuestImageSpec) => getGuestImagePaths(first, guest).system;
  const listImageParts = (guest: GuestImageSpec) => getGuestImagePaths(first, guest).all;
  const containerImages = guestImages.filter(({ shared }) => shared);
  const vmImages = guestImages.filter(({ shared }) => !shared);

  const layers = containerImages.flatMap(listImageParts).map((part) => join(part, 'root'));
  step(
    'directories',
    ensureSandboxDirectories(
      `Create directories for the ${target}`,
      sandboxHosts,
      { host: getLabCopy(root), layers },
      lab.hosts,
    ),
  );

  // VMs need only the copies. The empty directory is kept so that `lab prune` can tell which image the lab uses.
  const planEmptyDirectory = (directory: string) => [
    removeSandboxDirCommand(machine, directory),
    command(['mkdir', directory]),
  ];
  const copies = ensureDiskImagesCopied('Copy the disk images', sandboxHosts, {
    from: vmImages.map((guest) => join(listImageParts(guest).at(-1) ?? '', 'root', dirname(guest.image.path))),
    planExtraChanges: (staging) =>
      xen ? lab.disks.flatMap((disk) => planDom0Disks(staging, join(getLabCopy(xen), 'root'), disk, machine)) : [],
    finalChanges: [...vmImages.flatMap(listImageParts), ...(xen ? [getLabCopy(xen)] : [])].flatMap(planEmptyDirectory),
  });
  step('images', copies);

  for (const guest of containerImages) {
    const title = `Add ${formatImageTitle(guest)} to the ${target}`;
    if (guest.shared)
      step(`system${guest.image.suffix}`, ensureRootfsCopied(title, sandboxHosts, guest.shared, getRootfsPath(guest)));
  }
  const inUse = containerImages.map((guest) => basename(getRootfsPath(guest)));
  if (listOciSources(lab).length > 0)
    step('tags', ensureImageTagsRecorded('Record the image digests', first, lab, inUse));
}
