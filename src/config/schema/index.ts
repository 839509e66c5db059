import * as z from 'zod';
import type { Subnet } from '../addresses.ts';
import { buildClusterSchema, dom0ClusterSchema } from './cluster.ts';
import { sharedDisksSchema, storageSchema } from './disks.ts';
import { buildFencingSchema } from './fencing.ts';
import { guestsSchema } from './guests.ts';
import { hostFieldSchemas } from './hosts.ts';
import { imageSchema } from './image.ts';
import { networkSchema, networksSchema } from './network.ts';
import { mountsSchema, setupSchema } from './setup.ts';
import { booleanSchema, strictMappingSchema } from './shapes.ts';
import * as values from './values.ts';

/*
 * The lab.yaml schema. Unknown keys are rejected so that typos do not go unnoticed. The defaults describe the
 * cookbook's lab. This file defines the top-level keys, and each section has its own file. Cross-field validation
 * is done by `validateLabSpec`.
 */

/** The driver names that lab.yaml accepts. The first name in each list is the default. */
export interface DriverNames {
  readonly hypervisors: readonly string[];
  readonly toolstacks: readonly string[];
  /** The fence devices, each with a description. */
  readonly fenceDevices: Readonly<Record<string, string>>;
  readonly stacks: readonly string[];
  readonly systems: readonly string[];
}

const guestFieldSchemas = {
  guests: guestsSchema
    .prefault(['molly', 'frederick'])
    .describe(
      'The guests to create. Specify the number of guests, a list of names, or a mapping of names to settings. ' +
        'For example, `guests: 3` creates `node1`, `node2` and `node3`. New guests receive their node IDs, MAC ' +
        'addresses and IP addresses in the order in which the guests are listed. Existing guests keep their IDs ' +
        'and addresses. An underscore becomes a hyphen in the hostname: `db_1` has the hostname `db-1`, and both ' +
        'names resolve, but its node name (`crm_node -n`) stays `db_1`.',
    ),
  setup: setupSchema
    .prefault({})
    .describe(
      'The packages to install, files to copy and commands to run on every guest. `lab up` applies only what ' +
        'has changed since the last run.',
    ),
  mounts: mountsSchema,
  mirror: values.packageServerUrlSchema
    .optional()
    .describe(
      'The URL of the Debian package mirror. By default, packages come from `deb.debian.org`. Does not apply to ' +
        'RHEL 5 guests.',
    ),
  proxy: values.packageServerUrlSchema
    .optional()
    .describe(
      'The URL of an HTTP proxy for package downloads. If unset, image builds use the build machine’s apt ' +
        'proxy, and guests do not use a proxy. Does not apply to RHEL 5 guests.',
    ),
  image: imageSchema.prefault({}).describe('The base image that guests are cloned from.'),
  disks: sharedDisksSchema
    .prefault({ quorum: {}, shared: {} })
    .describe(
      'The disks that all cluster nodes share. By default, there are two, named `quorum` and `shared`. Set ' +
        '`disks` to `{}` for a lab without shared disks. Containers do not support disks.',
    ),
};

const clientsSchema = strictMappingSchema({
  write: values.localFileSchema
    .optional()
    .describe(
      'The path to a program that writes a test value to your service. It receives the value, a unique number, ' +
        'as an argument, and must exit with 0 only if the service acknowledged the write.',
    ),
  read: values.localFileSchema.describe(
    'The path to a program that reads all the test values back from your service and prints them. If ' +
      '`clients.write` is not set, the program only needs to exit with 0 when the service is responding.',
  ),
})
  .optional()
  .describe(
    'Client programs that you provide to detect outages and lost writes. They send requests to your service ' +
      'during `lab check`, `lab test`, `lab fault random` and `lab watch`.',
  );

export const buildLabSchema = ({ hypervisors, toolstacks, fenceDevices, stacks, systems }: DriverNames) =>
  strictMappingSchema({
    name: values.clusterNameSchema
      .default(values.DEFAULT_LAB_NAME)
      .describe(
        'The name of the lab and its cluster. It can contain up to 32 letters, digits, underscores or hyphens.',
      ),
    ...hostFieldSchemas,
    hypervisor: z
      .enum(hypervisors)
      .optional()
      .describe(
        'The hypervisor that runs the guests. Defaults to `xen` on a Xen dom0, otherwise `kvm`. Set to ' +
          '`container` to run the guests as system containers, which share the host’s kernel.',
      ),
    toolstack: z
      .enum(toolstacks)
      .optional()
      .describe(
        'The toolstack that manages the guests. Defaults to `libvirt`, except for Xen: `xl`, or `xm` if the dom0 ' +
          'does not have `xl`. Use `xm` for Xen ' +
          'on RHEL 5.',
      ),
    system: z
      .enum(systems)
      .optional()
      .describe(
        'The guests’ operating system. Defaults to `red-hat-5` (RHEL 5) if `cluster.stack` is `cman`, otherwise ' +
          '`debian`.',
      ),
    ...guestFieldSchemas,
    network: networkSchema.optional().describe('The network that connects the guests to each other and to the host.'),
    networks: networksSchema
      .optional()
      .describe(
        'A mapping of network names to settings. Use it instead of `network` to define several networks. Fencing ' +
          'requests are sent over the first network.',
      ),
    fencing: buildFencingSchema(fenceDevices)
      .prefault({})
      .describe('These settings control how the nodes fence each other.'),
    cluster: buildClusterSchema(stacks)
      .prefault({})
      .describe('These settings configure the cluster software and the services that it runs.'),
    storage: storageSchema,
    clients: clientsSchema,
    dom0Cluster: dom0ClusterSchema,
    annotate: booleanSchema
      .default(false)
      .describe(
        'Whether to keep the original line as a comment whenever `lab` replaces a line in a guest’s domain config ' +
          'file.',
      ),
  }).describe('A high-availability cluster of virtual machines or containers.');

/**
 * The parsed lab.yaml. Defaults that depend on other values are added later, by labs/parse-lab.ts and
 * `resolveLabFromSpec`.
 */
export type LabConfig = z.output<ReturnType<typeof buildLabSchema>>;

/** The lab config, extended with the selected drivers and what is known about the hosts. */
export type LabSpec = LabConfig & {
  readonly hypervisor: string;
  readonly toolstack: string;
  readonly system: string;
  /** Whether the cluster software uses the disk `disks.quorum`. */
  readonly hasQuorumDisk: boolean;
  /** The hosts' addresses in the lab's subnet, where known. */
  readonly hostAddresses: readonly string[];
  /** The addresses that resources in `cluster.resources` use. */
  readonly virtualIps?: readonly string[];
  readonly cluster: { readonly stack: string };
  /** The first network. */
  readonly network: NetworkSpec;
  readonly otherNetworks: readonly NetworkSpec[];
  /** The services of the packages that lab has added to `setup.packages`, by package. */
  readonly disabledServices?: Readonly<Record<string, readonly string[]>>;
};

/** A network from lab.yaml, including the defaults that depend on other networks. */
export type NetworkSpec = NonNullable<LabConfig['network']> & {
  readonly name: string;
  /** The network's key path in lab.yaml, such as `networks`, `lan`. */
  readonly path: readonly string[];
  readonly subnet: Subnet;
  readonly mac: string;
  readonly internet: boolean;
  readonly cluster: boolean;
};

/** Builds the JSON Schema for lab.yaml, which is used by `lab schema` and editors. */
export function buildLabJsonSchema(names: DriverNames): Record<string, unknown> {
  return { ...z.toJSONSchema(buildLabSchema(names), { io: 'input' }), title: 'lab.yaml' };
}
