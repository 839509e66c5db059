import * as z from 'zod';
import type { Subnet } from '../addresses.ts';
import { MOST_GUESTS, numberedGuests } from '../numbered-guests.ts';
import { perFurtherNode } from '../token.ts';
import * as is from './values.ts';

/*
 * The schema of lab.yaml. It refuses unknown keys, so that lab does not ignore a misspelt key. Its defaults describe
 * the cookbook's lab. Rules that compare several values are in rules.ts.
 */

/** A mapping with these keys only. Its error message is the list of the keys, from which mistakes.ts makes the message for the user. */
const mapping = <Shape extends z.ZodRawShape>(shape: Shape) =>
  z.strictObject(shape, { error: Object.keys(shape).join(' ') });

/** A mapping whose keys are all optional. An empty `network:` therefore means the defaults. */
const section = <Shape extends z.ZodRawShape>(shape: Shape) => z.preprocess((written) => written ?? {}, mapping(shape));

/** A mapping whose keys are names that the user chooses. */
function named<Name extends z.ZodType<string, string>, Value extends z.ZodType>(
  name: Name,
  value: Value,
  error: string,
  { least, most }: { readonly least?: number; readonly most?: number } = {},
) {
  const fits = (all: object) => {
    const count = Object.keys(all).length;
    return count >= (least ?? 0) && count <= (most ?? Infinity);
  };
  // The JSON Schema cannot contain the function `fits`, so it gets the limits as numbers.
  const limits = { minProperties: least, maxProperties: most };
  return z.record(name, value, { error }).refine(fits, { error }).meta(limits);
}

const list = <Item extends z.ZodType>(item: Item, error: string) => z.array(item, { error }).default([]);

/** `none`, or a mapping with these keys only. */
const noneOr = <Shape extends z.ZodRawShape>(shape: Shape) =>
  z
    .union([z.literal('none'), mapping(shape)], {
      error: `none, or a mapping with ${Object.keys(shape).join(' and ')}`,
    })
    .optional();

const flag = z.boolean({ error: 'true or false' });

/** The reason why lab refuses `toolstack: xl`. */
export const NOT_XL = 'fence_virtd cannot see guests that xl made, so lab needs a dom0 on which libvirtd runs already';

const deviceDescription =
  'A block device of the host, instead of a file. lab writes to it only if it is empty, or if lab filled it.';
const device = is.device.optional().describe(deviceDescription);

const disk = section({
  size: is.diskSize.optional().describe('The size of the file. Default: 10M for quorum, 10G for shared.'),
  device,
  target: is.target
    .optional()
    .describe(
      'Its name in the guests. Default: the next free one from vdb up (Xen: xvdb). KVM guests name their disks without gaps, in this order.',
    ),
});

const ownDisk = section({ size: is.diskSize.optional().describe('The size of the file that lab makes.'), device });

const setupCommand = z.union(
  [
    is.shellCommand,
    mapping({
      command: is.shellCommand.describe('A command for sh, or a script that begins with #!.'),
      files: list(is.localFile, 'a list of files').describe(
        'Files of setup, each by its `from` or its `to`, or local packages. The command runs again when one changes.',
      ),
    }),
  ],
  { error: 'a command for sh, such as "systemctl enable --now nginx", or a mapping with command and files' },
);

const setup = section({
  packages: list(is.packageOrFile, 'a list of packages').describe('Names, or local files such as foo_2.0_all.deb.'),
  files: list(
    mapping({
      from: is.localFile.describe('A file or a directory on the machine that runs lab, relative to lab.yaml.'),
      to: is.path.describe('Its path in the guests.'),
      mode: is.mode
        .optional()
        .describe(
          'Its permission bits. Default: 0644, or less if others may not read it here. In a directory: as here.',
        ),
    }),
    'a list of files, such as [{from: motd, to: /etc/motd}]',
  ).describe('Files and directories to copy into the guests. They belong to root.'),
  run: list(setupCommand, 'a list of commands').describe(
    'Commands for sh, or scripts that begin with #!. Each runs once in each guest, in order.',
  ),
});

const mounts = list(
  mapping({
    from: is.localDirectory.describe('A directory on the machine that runs lab, relative to lab.yaml.'),
    to: is.path.describe('Its path in the guests. The mount hides what they have there.'),
    writable: flag.default(false).describe('Whether the guests may change it. Only for containers on this machine.'),
  }),
  'a list of directories, such as [{from: ., to: /src}]',
).describe('Directories that all guests have. Containers on this machine see them at once. Other guests get a copy.');

const debian = z.enum(['bookworm', 'trixie']).describe('Install this release of Debian.');
const cloud = is.pathOrUrl.describe('Install a cloud image (qcow2 or raw).');
const copy = is.pathOrUrl.describe('Copy a finished image.');
const sha256 = is.sha256.describe('The sha256 of the image.');
const virtInstall = mapping({
  location: is.pathOrUrl.describe('An installation tree, as for virt-install --location.'),
  extraArgs: list(is.kernelArgument, 'a list of arguments').describe('Arguments of the installer’s kernel.'),
}).describe('Run the installer. Only with `toolstack: xm`.');

const install = z.union(
  [
    z.literal('none').transform((by) => ({ by })),
    mapping({ debian }).transform(({ debian: suite }) => ({ by: 'debian' as const, suite })),
    mapping({ cloud, sha256 }).transform(({ cloud: from, sha256 }) => ({ by: 'cloud' as const, from, sha256 })),
    mapping({ copy, sha256 }).transform(({ copy: from, sha256 }) => ({ by: 'copy' as const, from, sha256 })),
    mapping({ virtInstall }).transform(({ virtInstall }) => ({ by: 'virtInstall' as const, ...virtInstall })),
  ],
  { error: 'none, or a mapping with one of debian, cloud, copy or virtInstall' },
);

/** An OCI image. `from` is its name in lab.yaml. */
interface FromOci {
  readonly by: 'oci';
  readonly from: string;
  /** The absolute path of its archive or directory, if it has one. */
  readonly archive?: string;
  /** Identifies its layers, with 64 hexadecimal digits. Undefined until lab has read the image (context/oci-images.ts). */
  readonly digest?: string;
}

export type Install = z.output<typeof install> | FromOci;

const oci = is.ociName
  .optional()
  .describe('Containers: your own image, instead of `install`. docker://REGISTRY/NAME:TAG, oci-archive:FILE …');

/** Makes one value of the keys `install` and `oci` of an image. @param usual the value if both are missing */
const withOneSource =
  (usual?: Install) =>
  <Others extends object>(
    written: Others & { readonly install?: Install; readonly oci?: string },
    context: z.RefinementCtx,
  ) => {
    const { install: installed, oci: from, ...others } = written;
    const chosen = from === undefined ? (installed ?? usual) : { by: 'oci' as const, from };
    if (chosen && !(installed && from)) return { ...others, install: chosen };
    const found = chosen ? 'install and oci' : 'neither install nor oci';
    context.addIssue({ code: 'custom', path: chosen ? ['oci'] : [], message: 'one of them', params: { found } });
    return z.NEVER;
  };

const guest = section({
  memory: is.memorySize.prefault('512M').describe('Memory of the guest, at least 128M.'),
  vcpus: is.vcpus.default(1).describe('Virtual processors.'),
  address: is.address.optional().describe('Its address in the subnet. Default: the next free one, from .11 up.'),
  uuid: is.uuid.optional().describe('The uuid of its domain. Default: calculated from the names of lab and guest.'),
  nodeId: is.nodeId.optional().describe('The node id in the cluster. Default: the lowest free one.'),
  cluster: flag
    .default(true)
    .describe('Whether it is a node of the cluster. false: a client, or a server for a quorum device.'),
  disk: mapping({ device: is.device.describe('Its path: /dev/vg0/molly.') })
    .optional()
    .describe('A block device of the host for the system of the guest: {device: /dev/vg0/molly}.'),
  disks: named(
    is.fileName,
    z.union([is.diskSize.transform((size): z.output<typeof ownDisk> => ({ size })), ownDisk], {
      error: 'a size such as 2G, or a mapping',
    }),
    'disks, such as {data: 2G} or {data: {device: /dev/vg0/molly}}',
  )
    .default({})
    .describe('Disks that only this guest has: {data: 2G}. lab leaves them empty.'),
  host: z.string().optional().describe('The host of a new guest, if the lab has several. Default: spread evenly.'),
  setup: setup.prefault({}).describe('Packages, files and commands for this guest only.'),
  image: mapping({
    install: install
      .refine(({ by }) => by !== 'none' && by !== 'virtInstall', {
        error: 'debian, cloud or copy for a single guest',
      })
      .optional()
      .describe('How lab makes the image: debian, cloud or copy.'),
    oci,
  })
    .transform(withOneSource())
    .optional()
    .describe('Its image, if that is not the default image: {install: {debian: trixie}}, or {oci: NAME}.'),
});

const GUESTS_EXPECTED = `1 to ${MOST_GUESTS} guests, such as 3, [molly, rei] or {molly: {memory: 1G}, rei: {}}`;

const guestNames = z
  .array(is.guestName)
  .min(1, { error: GUESTS_EXPECTED })
  .max(MOST_GUESTS, { error: GUESTS_EXPECTED })
  .superRefine((names, context) => {
    for (const [n, name] of names.entries())
      if (names.indexOf(name) < n)
        context.addIssue({
          code: 'custom',
          path: [n],
          message: 'it once',
          params: { found: `"${name}" a second time` },
        });
  })
  .meta({ uniqueItems: true });

const withDefaults = (names: readonly string[]) => Object.fromEntries(names.map((name) => [name, guest.parse({})]));

/** A count, a list of names, or a mapping. All three give a mapping. */
const guests = z.union(
  [
    z
      .int({ error: GUESTS_EXPECTED })
      .min(1)
      .max(MOST_GUESTS)
      .transform((count) => withDefaults(numberedGuests(count))),
    guestNames.transform(withDefaults),
    named(is.guestName, guest, GUESTS_EXPECTED, { least: 1, most: MOST_GUESTS }),
  ],
  { error: GUESTS_EXPECTED },
);

const image = section({
  path: is.path.default('/guests/default.img').describe('Its path on the host. The disks of the guests are beside it.'),
  shared: flag.default(true).describe('Whether several hosts share its directory. If not, guests stay on their host.'),
  size: is.imageSize.prefault('10G').describe('The file is sparse: it takes only the space that is in use.'),
  uuid: is.uuid.optional().describe('The uuid of its domain, which never runs. Default: calculated from the name.'),
  install: install.optional().describe('How lab makes the image. Default: {debian: bookworm}. none: the image exists.'),
  oci,
}).transform(withOneSource({ by: 'debian', suite: 'bookworm' }));

const network = section({
  bridge: is.bridge.optional().describe('A bridge of the host. Default: with KVM, lab makes one; with Xen, xenbr0.'),
  internet: flag.optional().describe('Whether guests reach other networks (NAT). Default: true for the first network.'),
  lan: flag
    .optional()
    .describe('Whether guests of a sandbox reach private addresses, such as your LAN. Default: false.'),
  subnet: is.subnet.optional().describe('Default: 192.168.77.0/24, or 192.168.76.0/23 with more than 128 guests.'),
  address: is.address.optional().describe('The host’s own address. Default: the one it has; in a sandbox the first.'),
  gateway: is.address.optional().describe('The default gateway of the guests. Default: the host, if it does NAT.'),
  dns: z
    .array(is.address, { error: 'a list of addresses' })
    .optional()
    .describe('The DNS servers of the guests. Default: the host, if it is the gateway.'),
  mac: is.mac.optional().describe('The MAC of the default image. The guests get the next ones. First network only.'),
  cluster: flag.optional().describe('Whether it is a link of corosync. Default: the first network, if no other is.'),
});

function fencing(devices: DriverNames['fenceDevices']) {
  const names = Object.keys(devices);
  const expected = `one of ${names.join(', ')}; or a list, such as [${names.slice(1, 3).join(', ')}]`;
  const fenceDevice = z.enum(names, { error: expected });
  const deviceList = z
    .array(fenceDevice, { error: expected })
    .min(1, { error: expected })
    .transform((all) => [...new Set(all)]);
  return section({
    device: z
      .union([fenceDevice.transform((one) => [one]), deviceList], { error: expected })
      .prefault(names[0] ?? '')
      .describe(
        `What powers a guest off. ${Object.entries(devices)
          .map((one) => one.join(': '))
          .join('. ')}. Of a list, the cluster uses the next one if the first fails.`,
      ),
    agent: is.usersAgent
      .optional()
      .describe('Your own fence agent, in place of the usual one: ./fence_mine. lab copies it into the guests.'),
    options: z
      .record(z.string(), z.union([z.string(), z.number(), z.literal(true)], { error: 'a text, a number or true' }), {
        error: 'options, such as {power_wait: 5}',
      })
      .default({})
      .describe('Further options of the agent: {power_wait: 5}.'),
    replace: flag
      .optional()
      .describe('true: lab’s own device replaces each fence device of cluster.resources that reaches outside the lab.'),
    key: is.path.default('/etc/cluster/fence_xvm.key').describe('Its path, on the host and in the guests.'),
    address: is.multicast.default('225.0.0.12').describe('The multicast address for the requests of the guests.'),
    port: is.port.default(1229).describe('UDP from the guest to the host, TCP back to the guest.'),
  });
}

const UNITS_EXPECTED = 'a list of units, such as [etcd]';

const cluster = (stacks: readonly string[]) =>
  section({
    stack: z.enum(stacks).optional().describe('The cluster software. Default: pacemaker; none above 128 guests.'),
    token: is.token
      .optional()
      .describe(
        `Milliseconds without a token before a node counts as dead. Default: 21000 with Xen, as in the cookbook; 5000 with KVM; 3000 with containers. Each guest after the second adds ${perFurtherNode}, with containers 200.`,
      ),
    tieBreaker: z
      .enum(['none', 'quorum-disk'])
      .default('none')
      .describe('What decides between two halves. quorum-disk: disks.quorum, by qdiskd (cman) or sbd (pacemaker).'),
    consensus: is.token.optional().describe('corosync.conf(5), in milliseconds. At least 1.2 × token, the default.'),
    wait_for_all: flag.optional().describe('corosync.conf(5). Default: true with two guests.'),
    last_man_standing: flag.optional().describe('corosync.conf(5): expect fewer votes after nodes were lost.'),
    auto_tie_breaker: flag.optional().describe('corosync.conf(5): the half with the lowest node id stays quorate.'),
    resources: is.localFile
      .optional()
      .describe('A file with resources for Pacemaker: XML, `crm configure show`, or commands.'),
    health: is.localFile
      .optional()
      .describe('stack none: a program that runs in each node. Exit code 0: healthy. It prints the leader’s name.'),
    units: z
      .array(is.unit, { error: UNITS_EXPECTED })
      .min(1, { error: UNITS_EXPECTED })
      .optional()
      .describe('stack none: the units of systemd that run your service. The first one gives it its name.'),
    configVersion: is.configVersion.optional().describe('cman: the first config_version. Default: 1.'),
    services: named(
      is.serviceName,
      section({ autostart: flag.default(false).describe('Start it with the cluster.') }),
      'services, such as {test: {autostart: false}}',
    )
      .optional()
      .describe('cman: services for rgmanager. The cookbook has {test: {autostart: false}}.'),
  });

const storage = noneOr({
  disk: is.fileName.default('shared').describe('The shared disk that holds it.'),
  directory: is.path.default('/shared').describe('Where the guests mount it.'),
}).describe('The GFS2 file system that all guests mount. Default: on the disk shared, if there is one.');

const dom0Cluster = noneOr({
  name: is.clusterName.optional().describe('Its name. Default: the lab’s and -dom0, if that fits.'),
  node: is.hostName.optional().describe('The dom0’s host name, as uname -n says it. Default: asked there.'),
}).describe('cman: the dom0’s cluster of one, which fence_xvmd needs; none: fence_xvmd -LX, where it has that.');

const fenceAgent = z
  .object({ agent: is.fenceAgent.describe('Its name, such as fence_ipmilan.') }, { error: 'agent' })
  .catchall(z.union([z.string(), z.number(), z.boolean()], { error: 'a text, a number, true or false' }))
  .superRefine((options, context) => {
    for (const key of Object.keys(options).filter((key) => /passw(or)?d$/.test(key)))
      context.addIssue({
        code: 'custom',
        path: [key],
        message: `${key}_script, because lab.yaml is not secret`,
        params: { found: 'a password', hint: 'the script on the hosts prints the password' },
      });
  });

const usersHost = z
  .union(
    [
      is.usersHost,
      mapping({
        at: is.usersHost.describe('The address of the host.'),
        fence: fenceAgent.optional().describe('What cuts the power of the host: a fence agent, and its options.'),
      }),
    ],
    {
      error: 'an address such as qemu+ssh://root@ayanami/system, or a mapping with at and fence',
    },
  )
  .transform((written) => (typeof written === 'string' ? { at: written } : written));

/** The keys of lab.yaml that say where the guests run. */
const keysOfHosts = {
  host: is.where.optional().describe(`The host: ${is.HOST_EXPECTED}.`),
  hosts: named(is.guestName, usersHost, 'your hosts, such as {ayanami: qemu+ssh://root@ayanami/system}', {
    least: 1,
  })
    .optional()
    .describe(
      'Your own hosts, instead of `host`: {ayanami: qemu:///system, rei: {at: qemu+ssh://root@rei/system, fence: {agent: fence_ipmilan, ip: 10.0.0.2}}}.',
    ),
  directory: is.path
    .optional()
    .describe('Where a sandbox and its images are, on the server or on this machine. Default: in your home directory.'),
  hostCluster: z
    .enum(['none', 'pacemaker'])
    .default('none')
    .describe('pacemaker: several hosts are a cluster too. It starts the guests of a lost host on another host.'),
};

/** The names of drivers that lab.yaml may contain. The first name in each list is the default. */
export interface DriverNames {
  readonly hypervisors: readonly string[];
  readonly toolstacks: readonly string[];
  /** The fence devices, each with a description. */
  readonly fenceDevices: Readonly<Record<string, string>>;
  readonly stacks: readonly string[];
  readonly systems: readonly string[];
}

export const labSchema = ({ hypervisors, toolstacks, fenceDevices, stacks, systems }: DriverNames) =>
  mapping({
    name: is.clusterName.default('lolcats').describe('The cluster’s name: at most 16 of A-Z a-z 0-9 _ -.'),
    ...keysOfHosts,
    hypervisor: z
      .enum(hypervisors)
      .optional()
      .describe(
        'What runs the guests. Default: xen on a Xen dom0, else kvm. container: they share the kernel of the host.',
      ),
    toolstack: z
      .enum(toolstacks)
      .default(toolstacks[0] ?? '')
      .describe('The program that manages the guests. xm is for Xen on Red Hat Enterprise Linux 5.'),
    system: z.enum(systems).optional().describe('The guests’ operating system. Default: debian; with cman red-hat-5.'),
    guests: guests.describe(
      'A count (3 means node1, node2 and node3), a list of names, or a mapping from names to settings. New guests get node ids, MACs and addresses in this order. Existing guests keep theirs.',
    ),
    setup: setup.prefault({}).describe('Packages, files and commands for all guests. lab up does only what is new.'),
    mounts,
    mirror: is.packageServer
      .optional()
      .describe('Where Debian’s packages come from. Default: deb.debian.org. Not for red-hat-5.'),
    proxy: is.packageServer
      .optional()
      .describe('The proxy for packages. Default: that of the host, only for images. Not for red-hat-5.'),
    image: image.prefault({}).describe('The default image. Each guest gets a copy of it.'),
    // At most 25, because their devices are vdb to vdz.
    disks: named(is.fileName, disk, 'up to 25 disks, such as {shared: {size: 10G}}, or {} for none', { most: 25 })
      .prefault({ quorum: {}, shared: {} })
      .describe('Disks that all nodes of the cluster share. {} for none.'),
    network: network.optional().describe('The network of the guests.'),
    networks: named(is.fileName, network, '1 to 8 networks, such as {lan: {cluster: true}, ring: {cluster: true}}', {
      least: 1,
      most: 8,
    })
      .optional()
      .describe('Several networks, instead of `network`. The first one carries the fencing requests.'),
    fencing: fencing(fenceDevices).prefault({}).describe('How guests ask the host to fence a guest.'),
    cluster: cluster(stacks).prefault({}).describe('The cluster of the guests.'),
    storage,
    clients: mapping({
      write: is.localFile
        .optional()
        .describe('A program that stores its argument, a number. Exit code 0: acknowledged.'),
      read: is.localFile.describe(
        'A program that prints all stored numbers. Without `write`, only its exit code counts: 0 means that the software answers.',
      ),
    })
      .optional()
      .describe('Programs that use your software during lab check, lab test, lab fault random and lab watch.'),
    dom0Cluster,
    annotate: flag.default(false).describe('Keep the old lines of a domain file as comments, as the cookbook does.'),
  }).describe('A high-availability cluster of virtual machines or containers.');

/** The contents of lab.yaml. Defaults that depend on other values are missing: drivers/read-lab.ts and decide.ts add them. */
export type WrittenLab = z.output<ReturnType<typeof labSchema>>;

/** The contents of lab.yaml, with the drivers that lab chose if lab.yaml names none, and what lab knows of the hosts. */
export type Spec = WrittenLab & {
  readonly hypervisor: string;
  readonly system: string;
  /** Whether the cluster software uses the disk `disks.quorum`. */
  readonly hasQuorumDisk: boolean;
  /** The hosts' own addresses in the subnet of the lab, as far as lab knows them. */
  readonly hostAddresses: readonly string[];
  readonly cluster: { readonly stack: string };
  /** The first network, and the others. */
  readonly network: SpecNetwork;
  readonly otherNetworks: readonly SpecNetwork[];
};

/** A network of lab.yaml with the defaults that depend on the other networks. */
export type SpecNetwork = NonNullable<WrittenLab['network']> & {
  readonly name: string;
  /** The keys that lead to the network in lab.yaml: `networks`, `lan`. */
  readonly path: readonly string[];
  readonly subnet: Subnet;
  readonly mac: string;
  readonly internet: boolean;
  readonly cluster: boolean;
};

/** The JSON Schema of lab.yaml, for `lab schema` and editors. */
export function jsonSchemaWith(names: DriverNames): Record<string, unknown> {
  return { ...z.toJSONSchema(labSchema(names), { io: 'input' }), title: 'lab.yaml' };
}
