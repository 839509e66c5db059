import { basename, dirname, join } from 'node:path/posix';
import type { Image, Lab, Machine } from '../../lab/lab.ts';
import type { Chapter, Step } from '../../model/step.ts';
import { packages } from '../../steps/packages.ts';
import { placesOn } from '../../steps/step.ts';
import { type Build, cachedImage, copiedImage } from '../cached-image.ts';
import { dom0Files, dom0Image, forDom0 } from '../dom0/image.ts';
import { dom0Steps } from '../dom0/steps.ts';
import { thisMachine } from '../machines.ts';
import { boxImage, type GuestImage, guestsRoot, hostRoot } from './images.ts';
import { boxesOf } from './paths.ts';
import { powerSwitched } from './power.ts';
import { boxesMade, connected, imagesCopied, linked, serversOpened } from './run.ts';
import { boxStarted } from './start.ts';

/** The packages that the boxes need on their machine. @param images the images of the guests */
export const boxTools = ({ isRoot, buildsImages }: Machine, images: readonly Image[]): readonly string[] => [
  ...(buildsImages ? ['mmdebstrap', 'debian-archive-keyring', 'e2fsprogs'] : []),
  'slirp4netns',
  'iproute2',
  'procps',
  'openssh-client',
  // It makes /etc/hosts, over which lab test mounts the names of the guests.
  'netbase',
  ...(isRoot ? [] : ['uidmap']),
  ...(buildsImages && images.some(({ install }) => install.by === 'cloud') ? ['curl', 'qemu-utils', 'fuse2fs'] : []),
];

interface Wanted {
  /** The lab whose hosts are boxes. */
  readonly lab: Lab;
  /** The Debian packages that the recipes need on the host. */
  readonly hostPackages: readonly string[];
  /** The images that guests are cloned from, the default image first. */
  readonly guestImages: readonly GuestImage[];
  /**
   * Set for a Xen host. The only guest of `lab` is then a dom0, `dom0.lab` is the lab with the guests of this dom0, and `guestImages` are for them.
   */
  readonly dom0?: { readonly lab: Lab; readonly packages: readonly string[] };
}

/** The chapter `sandbox`. It makes and starts the hosts of a lab as boxes on their machine, before the chapters of the cookbook. */
export function boxChapter(wanted: Wanted): Chapter {
  const { lab, guestImages, dom0 } = wanted;
  const boxes = boxesOf(lab);
  const [first, ...others] = boxes;
  const { machine } = first;
  const place = placesOn('sandbox', machine.name);
  const hasOthers = others.length > 0;
  const cachedRoot = (guest: GuestImage) => join(guestsRoot(machine.cache, guest).directory, 'root');
  const layers = guestImages.filter(({ directory }) => directory !== undefined).map(cachedRoot);
  const { root, xen, installed, hostBuilt, guestsBuilt, xenBuilt } = imageSteps(wanted);

  const title = `Make the directories of the ${hasOthers ? 'hosts' : 'box'}`;
  const made = boxesMade(place('directories', title, hostBuilt), boxes, { host: root.directory, layers }, lab.hosts);
  const images = imagesCopied(
    place('images', 'Copy the images', [...guestsBuilt, ...xenBuilt, made]),
    boxes,
    guestImages.map((guest) => join(cachedRoot(guest), dirname(guest.image.path))),
    xen && ((fresh) => lab.disks.flatMap((disk) => forDom0(fresh, xen.directory, disk, machine))),
  );
  const power = hasOthers ? [powerSwitched(place('power', 'Start the power switch of the hosts', [made]), boxes)] : [];
  const runs = startSteps(wanted, [made, images, ...power]);
  const links = others.map((other) =>
    linked(place(`link-${other.name}`, `Connect ${first.name} with ${other.name}`, runs), first, other),
  );
  // Only the first box gets this network, because the first host is the default gateway of all guests.
  const online = connected(place('network', 'Connect the box with the network of its machine', runs), first, lab);
  const servers = serversOpened(
    place('servers', 'Open the way to DNS servers, mirror and proxy', [online]),
    first,
    lab,
  );
  const single = dom0 ? 'a Xen host in a virtual machine' : 'a host in a container';
  return {
    id: 'sandbox',
    title: `The sandbox: ${hasOthers ? 'hosts in containers' : single}`,
    nodes: [
      ...installed,
      ...hostBuilt,
      ...guestsBuilt,
      ...xenBuilt,
      made,
      images,
      ...power,
      ...runs,
      ...links,
      ...(lab.networks.some(({ made }) => made?.internet) ? [online, servers] : []),
      ...(dom0 ? dom0Steps(dom0.lab, lab, runs) : []),
    ],
  };
}

/** The steps that install the tools and build the systems. `root` and `xen` are those of the host and of dom0. */
function imageSteps({ lab, hostPackages, guestImages, dom0 }: Wanted) {
  const [first] = boxesOf(lab);
  const { machine } = first;
  const place = placesOn('sandbox', machine.name);
  const labImages = guestImages.map(({ image }) => image);
  const rootIn = (cache: string) => hostRoot(cache, boxImage(hostPackages, lab.archive));
  const xenIn = (cache: string) => dom0Files(cache, dom0Image(dom0?.packages ?? [], lab.archive));
  const xen = dom0 && xenIn(machine.cache);

  // lab installs packages only on the machine that it runs on. On others, assertMachine (machine.ts) names the missing
  // ones.
  const tools = boxTools(machine, labImages);
  const installed = machine.login ? [] : [packages(place('packages', 'Install the tools for the box', []), tools)];
  const builder = machine.buildsImages ? machine : thisMachine();
  // The steps that build an image, and copy it if the boxes are on another machine than the builder. If the path `used`
  // exists, the boxes already have such an image, and lab builds none.
  const built = (name: string, title: string, imageIn: (cache: string) => Build, used = first.images) => {
    const image = imageIn(builder.cache);
    const wanted = { unfinished: first.unfinished, machine, results: [imageIn(machine.cache).directory, used] };
    const onBuilder = placesOn('sandbox', builder.name);
    const build = cachedImage(onBuilder(name, `Build ${title}`, installed), image, wanted, builder);
    if (builder === machine) return [build];
    return [build, copiedImage(onBuilder(`${name}-copy`, `Copy ${title}`, []), build, image.directory, wanted)];
  };
  const hostBuilt = built('host-image', 'the system of the host', rootIn, join(first.host, 'root'));
  const guestsBuilt = guestImages.flatMap((guest) =>
    built(
      `guests-image${guest.image.suffix}`,
      basename(guest.image.path),
      (cache) => guestsRoot(cache, guest),
      guest.directory === undefined ? first.images : join(first.layers, '0'),
    ),
  );
  const xenBuilt = xen ? built('dom0-image', 'the system of dom0', xenIn) : [];

  return { root: rootIn(machine.cache), xen, installed, hostBuilt, guestsBuilt, xenBuilt };
}

/** The step that starts each box. */
function startSteps({ lab, guestImages }: Wanted, earlier: readonly Step[]): readonly Step[] {
  const boxes = boxesOf(lab);
  const place = placesOn('sandbox', boxes[0].machine.name);
  const copied = guestImages.flatMap(({ image: { install } }) => (install.by === 'copy' ? [install.from] : []));
  const runs: Step[] = [];
  for (const box of boxes) {
    // The first box makes the user namespace, which the other boxes join.
    const after = [...earlier, ...runs.slice(0, 1)];
    const placed =
      boxes.length > 1 ? place(`run-${box.name}`, `Start ${box.name}`, after) : place('run', 'Start the box', after);
    const siblings = boxes.filter((other) => other !== box);
    runs.push(boxStarted(placed, box, { images: dirname(lab.image.path), copied, others: siblings }));
  }
  return runs;
}
