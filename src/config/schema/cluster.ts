import * as z from 'zod';
import { defaultTokenCoefficientMs } from '../token-timeout.ts';
import { namedEntriesSchema, booleanSchema, noneOrMappingSchema, sectionSchema } from './shapes.ts';
import * as values from './values.ts';

const UNITS_EXPECTED = 'a list of systemd units, such as [etcd]';
const REASON_EXPECTED = 'a reason for accepting this risk';

/** A single command is short for a list of one. */
const commandsSchema = z
  .union([values.shellCommandSchema, z.array(values.shellCommandSchema)], {
    error: 'a shell command or a list of them',
  })
  .transform((commands) => [commands].flat())
  .optional();

const serviceFieldSchemas = {
  bootstrap: commandsSchema.describe(
    'The shell commands that prepare your service’s data, such as `mkfs` or a base backup. They run once for the ' +
      'whole lab, on the first node, after every guest is set up and before the resources start. After a failure, ' +
      '`lab up` resumes with the command that failed. A command that has succeeded runs again only if you confirm it.',
  ),
  rejoin: commandsSchema.describe(
    'The shell commands that turn a former primary into a replica (Pacemaker only). After a failover, `lab check` ' +
      'runs them on that node if its instance is not running, and then clears the instance’s failures.',
  ),
  health: values.localFileSchema
    .optional()
    .describe(
      'The path to a health check, which runs on each node and must exit with 0 if the node is healthy. With ' +
        'Pacemaker, use it to make `lab up` and `lab check` wait for replication. With `stack: none`, it requires ' +
        '`units`, and must also print the name of the current leader.',
    ),
  units: z
    .array(values.unitNameSchema, { error: UNITS_EXPECTED })
    .min(1, { error: UNITS_EXPECTED })
    .optional()
    .describe(
      'The systemd units that run your service. The name of the first unit is used as the service name. ' +
        'Requires `stack: none` and `health`.',
    ),
};

const membershipFieldSchemas = {
  token: values.tokenTimeoutSchema
    .optional()
    .describe(
      'How long a node can be unresponsive before it is declared dead, in milliseconds. Defaults to 21000 for ' +
        'Xen, 5000 for KVM and 3000 for containers. For each node beyond the first two, corosync extends this ' +
        `timeout by ${defaultTokenCoefficientMs} ms for VMs or 200 ms for containers.`,
    ),
  tieBreaker: z
    .enum(['none', 'quorum-disk'])
    .default('none')
    .describe(
      'How to decide which side survives when a network partition divides the cluster into equal halves. Set to ' +
        '`quorum-disk` to use `disks.quorum` as the tiebreaker. Pacemaker clusters access this disk through sbd, ' +
        'and cman clusters through qdiskd.',
    ),
  consensus: values.tokenTimeoutSchema
    .optional()
    .describe(
      'How long corosync waits for the nodes to agree on a new membership, in milliseconds. Defaults to one ' +
        'third of the token timeout for a two-node cluster of containers, otherwise 1.2 times the token timeout.',
    ),
  wait_for_all: booleanSchema
    .optional()
    .describe(
      'Whether all nodes must be online before the cluster gains quorum for the first time; see votequorum(5). ' +
        'Enabled by default in a two-node cluster.',
    ),
  last_man_standing: booleanSchema
    .optional()
    .describe('Whether corosync reduces the number of expected votes as nodes leave the cluster; see votequorum(5).'),
  auto_tie_breaker: booleanSchema
    .optional()
    .describe(
      'Whether to break ties by node ID. If the cluster splits into equal halves, the half that contains the ' +
        'lowest node ID keeps quorum; see votequorum(5). With an odd number of nodes, it requires `wait_for_all`.',
    ),
};

const acceptedRisksSchema = namedEntriesSchema(
  values.riskNameSchema,
  z.string({ error: REASON_EXPECTED }).trim().min(1, { error: REASON_EXPECTED }),
  'a mapping of violations to reasons, such as {lost-writes: it is only a cache}',
)
  .optional()
  .describe(
    'The [violations](scenarios.md#violations) that `lab check`, `lab test` and random faults report as warnings ' +
      'instead of failures. Each key is a violation type (`lost-writes`), optionally limited to one scenario ' +
      '(`partition/lost-writes`), and its value is your reason for accepting the risk. ' +
      '`lost-writes` also accepts `stale-reads`.',
  );

const expectationsSchema = namedEntriesSchema(
  values.resourceIdSchema,
  sectionSchema({
    with: values.resourceIdSchema
      .optional()
      .describe(
        'For a virtual IP or filesystem, the ID of the resource that must run on the same node. ' +
          'Set to `none` if it does not have to follow any resource.',
      ),
    replicas: z
      .literal('unconnected')
      .optional()
      .describe(
        'Set to `unconnected` if the resource’s replicas do not need a network connection to the primary, for ' +
          'example because they share a disk.',
      ),
  }),
  'a mapping of resource IDs to expectations, such as {address: {with: db-clone}}',
)
  .optional()
  .describe(
    '`lab check` infers how each resource should behave by observing the healthy cluster. Use this mapping, ' +
      'keyed by resource ID, to override those expectations.',
  );

export const buildClusterSchema = (stacks: readonly string[]) =>
  sectionSchema({
    stack: z
      .enum(stacks)
      .optional()
      .describe(
        'The cluster software to run on the guests. Defaults to `cman` with the xm toolstack, otherwise ' +
          '`pacemaker`. Set to `none` to create the guests ' +
          'and set up fencing without configuring a cluster.',
      ),
    ...membershipFieldSchemas,
    resources: values.localFileSchema
      .optional()
      .describe(
        'The path to a file that defines Pacemaker resources. It can contain CIB XML, the output of `crm ' +
          'configure show`, or shell commands such as `pcs resource create`.',
      ),
    ...serviceFieldSchemas,
    accept: acceptedRisksSchema,
    expectations: expectationsSchema,
    configVersion: values.configVersionSchema
      .optional()
      .describe('The initial `config_version` in cluster.conf (cman only). Default: `1`.'),
    services: namedEntriesSchema(
      values.serviceNameSchema,
      sectionSchema({
        autostart: booleanSchema
          .default(false)
          .describe('Whether the service starts automatically when the cluster starts.'),
      }),
      'a mapping of services, such as {test: {autostart: false}}',
    )
      .optional()
      .describe('The rgmanager services to define in cluster.conf (cman only), such as `{test: {autostart: false}}`.'),
  });

export const dom0ClusterSchema = noneOrMappingSchema({
  name: values.clusterNameSchema
    .optional()
    .describe(
      'The name of the dom0’s cluster. Defaults to the lab name with the suffix `-dom0`. Long lab names are ' +
        'truncated to fit.',
    ),
  node: values.hostnameSchema
    .optional()
    .describe('The dom0’s hostname, as reported by `uname -n`. By default, it is detected automatically.'),
}).describe(
  'With cman, the fence daemon (`fence_xvmd`) requires the dom0 to form its own single-node cluster, which ' +
    'this section configures. Set `dom0Cluster` to `none` to run the daemon without a cluster; your version ' +
    'of `fence_xvmd` must then support the `-LX` options.',
);
