import * as z from 'zod';
import type { Subnet } from '../addresses.ts';
import { clusterSchema, dom0ClusterSchema } from './cluster.ts';
import { sharedDisksSchema, storageSchema } from './disks.ts';
import { fencingSchema } from './fencing.ts';
import { guestsSchema } from './guests.ts';
import { keysOfHosts } from './hosts.ts';
import { imageSchema } from './image.ts';
import { networkSchema, networksSchema } from './network.ts';
import { mountsSchema, setupSchema } from './setup.ts';
import { flag, mapping } from './shapes.ts';
import * as is from './values.ts';

/*
 * The schema of lab.yaml. It refuses unknown keys, so that lab does not ignore a misspelt key. Its defaults describe
 * the cookbook's lab. This file has the keys at the top of lab.yaml. Each section has a file beside it.
 * Rules that compare several values are in ../rules.ts.
 */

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
    name: is.clusterName.default('lolcats').describe('The cluster’s name: at most 32 of A-Z a-z 0-9 _ -.'),
    ...keysOfHosts,
    hypervisor: z
      .enum(hypervisors)
      .optional()
      .describe(
        'What runs the guests. Default: xen on a Xen dom0, else kvm. container: they share the kernel of the host.',
      ),
    toolstack: z
      .enum(toolstacks)
      .optional()
      .describe('What manages the guests. Default: xl with Xen, else libvirt. xm is for Xen on Red Hat 5.'),
    system: z.enum(systems).optional().describe('The guests’ operating system. Default: debian; with cman red-hat-5.'),
    guests: guestsSchema.describe(
      'A count (3 means node1, node2 and node3), a list of names, or a mapping from names to settings. ' +
        'New guests get node ids, MACs and addresses in this order. Existing guests keep theirs.',
    ),
    setup: setupSchema
      .prefault({})
      .describe('Packages, files and commands for all guests. lab up does only what is new.'),
    mounts: mountsSchema,
    mirror: is.packageServer
      .optional()
      .describe('Where Debian’s packages come from. Default: deb.debian.org. Not for red-hat-5.'),
    proxy: is.packageServer
      .optional()
      .describe('The proxy for packages. Default: that of the host, only for images. Not for red-hat-5.'),
    image: imageSchema.prefault({}).describe('The default image. Each guest gets a copy of it.'),
    disks: sharedDisksSchema
      .prefault({ quorum: {}, shared: {} })
      .describe('Disks that all nodes of the cluster share. {} for none. Containers have none.'),
    network: networkSchema.optional().describe('The network of the guests.'),
    networks: networksSchema
      .optional()
      .describe('Several networks, instead of `network`. The first one carries the fencing requests.'),
    fencing: fencingSchema(fenceDevices).prefault({}).describe('How guests ask the host to fence a guest.'),
    cluster: clusterSchema(stacks).prefault({}).describe('The cluster of the guests.'),
    storage: storageSchema,
    clients: mapping({
      write: is.localFile
        .optional()
        .describe('A program that stores its argument, a number. Exit code 0: acknowledged.'),
      read: is.localFile.describe(
        'A program that prints all stored numbers. ' +
          'Without `write`, only its exit code counts: 0 means that the software answers.',
      ),
    })
      .optional()
      .describe('Programs that use your software during lab check, lab test, lab fault random and lab watch.'),
    dom0Cluster: dom0ClusterSchema,
    annotate: flag.default(false).describe('Keep the old lines of a domain file as comments, as the cookbook does.'),
  }).describe('A high-availability cluster of virtual machines or containers.');

/**
 * The contents of lab.yaml.
 * Defaults that depend on other values are missing: drivers/read-lab.ts and decide.ts add them.
 */
export type WrittenLab = z.output<ReturnType<typeof labSchema>>;

/**
 * The contents of lab.yaml, with the drivers that lab chose if lab.yaml names none, and what lab knows of the hosts.
 */
export type Spec = WrittenLab & {
  readonly hypervisor: string;
  readonly toolstack: string;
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
