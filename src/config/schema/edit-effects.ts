/* eslint-disable no-restricted-syntax -- these rules describe lab.yaml values, and config/ cannot import drivers */
import { isDeepStrictEqual } from 'node:util';
import type { Guest, Lab } from '../lab.ts';

/** What it takes to apply an edit to an existing lab. A `separate-lab` key identifies the lab, so it has no edits. */
export type EditEffect = 'in-place' | 'restart' | 'rebuild' | 'separate-lab';

/** A lab before and after an edit. For a key under `guests`, both are narrowed to that guest. */
export interface LabTransition {
  readonly applied: Lab;
  readonly desired: Lab;
}

/** The effect of editing a key. */
export interface EditRule {
  readonly effect: EditEffect;
  /** Set if `lab up` proceeds without the rebuild. Every run then reports the old value as a leftover. */
  readonly isOptional?: true;
  /** The first exception that applies overrides `effect`. */
  readonly exceptions?: readonly EditException[];
}

/** A case in which an edit has a milder effect. */
interface EditException {
  readonly effect: EditEffect;
  /** Describes the case in the reference. */
  readonly condition: string;
  readonly applies: (transition: LabTransition) => boolean;
}

const inPlace: EditRule = { effect: 'in-place' };
const restart: EditRule = { effect: 'restart' };
const rebuild: EditRule = { effect: 'rebuild' };
const separateLab: EditRule = { effect: 'separate-lab' };

/** A container that switches to or from an OCI image is replaced on its own. `none` keeps the existing image. */
const canSwitchImage = ({ image: from }: Guest, { image: to }: Guest) =>
  isDeepStrictEqual(from.install, to.install) || from.install.by === 'oci' || ['oci', 'none'].includes(to.install.by);

const imageInstall: EditRule = {
  ...rebuild,
  exceptions: [
    {
      effect: 'in-place',
      condition: 'if the new value is `none`, either value is `oci`, or no existing guest is affected',
      applies: ({ applied, desired }) =>
        applied.guests.every((from) => desired.guests.every((to) => to.name !== from.name || canSwitchImage(from, to))),
    },
  ],
};

/** The agents for all emulated devices are installed together. */
const listAgentGroups = ({ fencing }: Lab) =>
  fencing.device.map((device) => (device === 'xvm' || device === 'sbd' ? device : 'emulated'));

/** corosync cannot reload its timing and quorum options. */
const clusterOption: EditRule = {
  ...restart,
  exceptions: [
    {
      effect: 'in-place',
      condition: 'when switching to `stack: none`',
      applies: ({ desired }) => desired.cluster.stack === 'none',
    },
  ],
};

/** The mirror and the proxy are written into the image, but a lab keeps working with the old ones. */
const packageSource: EditRule = { ...rebuild, isOptional: true };

const sharedStorage: EditRule = {
  ...rebuild,
  exceptions: [
    {
      effect: 'in-place',
      condition: 'when disabling storage or enabling GFS2',
      applies: ({ applied, desired }) =>
        !desired.sharedDirectory || (!applied.storage && desired.storage !== undefined),
    },
    { effect: 'restart', condition: 'for containers', applies: ({ desired }) => !desired.guestCapabilities.hasDisks },
  ],
};

/**
 * The effect of editing each lab.yaml key. The preflight (../classify-edits.ts) and the reference page both read this
 * table, and a test fails if the schema has a key that is missing here.
 *
 * A key that ends in NAME stands for adding or removing an entry. Any other key includes everything below it.
 * `network` shares the rules of `networks.NAME`.
 */
export const editRules: Readonly<Record<string, EditRule>> = {
  name: separateLab,
  host: separateLab,
  directory: separateLab,
  hosts: inPlace,
  hypervisor: rebuild,
  toolstack: rebuild,
  system: rebuild,
  mirror: packageSource,
  proxy: packageSource,
  annotate: inPlace,
  setup: inPlace,
  mounts: inPlace,
  clients: inPlace,

  'image.path': rebuild,
  'image.shared': inPlace,
  'image.size': rebuild,
  'image.uuid': inPlace,
  'image.install': imageInstall,
  'image.oci': inPlace,

  'networks.NAME': restart,
  'networks.NAME.subnet': restart,
  'networks.NAME.bridge': restart,
  'networks.NAME.address': restart,
  'networks.NAME.internet': restart,
  'networks.NAME.lan': inPlace,
  'networks.NAME.gateway': restart,
  'networks.NAME.dns': restart,
  'networks.NAME.mac': restart,
  'networks.NAME.cluster': restart,

  'disks.NAME': restart,
  'disks.NAME.size': rebuild,
  'disks.NAME.device': rebuild,
  // With cman, the GFS2 device is recorded in each guest's /etc/fstab.
  'disks.NAME.target': {
    ...rebuild,
    exceptions: [
      {
        effect: 'restart',
        condition: 'for any disk except the GFS2 disk of a cman cluster',
        applies: ({ applied, desired }) =>
          desired.cluster.stack !== 'cman' || applied.storage?.disk.device === desired.storage?.disk.device,
      },
    ],
  },
  'storage.disk': sharedStorage,
  'storage.directory': sharedStorage,

  'guests.NAME': inPlace,
  'guests.NAME.memory': restart,
  'guests.NAME.vcpus': restart,
  'guests.NAME.address': restart,
  'guests.NAME.uuid': restart,
  'guests.NAME.nodeId': restart,
  // A node's disk holds the cluster's keys, so a node cannot become an ordinary guest.
  'guests.NAME.cluster': {
    ...rebuild,
    exceptions: [
      {
        effect: 'restart',
        condition: 'when set to `true`',
        applies: ({ desired }) => desired.guests.every(({ cluster }) => cluster),
      },
    ],
  },
  'guests.NAME.disk': rebuild,
  'guests.NAME.disks.NAME': restart,
  'guests.NAME.disks.NAME.size': rebuild,
  'guests.NAME.disks.NAME.device': rebuild,
  'guests.NAME.host': inPlace,
  'guests.NAME.setup': inPlace,
  'guests.NAME.image.install': imageInstall,
  'guests.NAME.image.oci': inPlace,

  // sbd and the fence agents are part of the image.
  'fencing.device': {
    ...rebuild,
    exceptions: [
      {
        effect: 'in-place',
        condition: 'when removing or reordering devices other than `sbd`, or switching among the emulated ones',
        applies: ({ applied, desired }) =>
          !applied.cluster.tieBreaker === !desired.cluster.tieBreaker &&
          listAgentGroups(desired).every((name) => listAgentGroups(applied).includes(name)),
      },
    ],
  },
  'fencing.agent': inPlace,
  'fencing.options': inPlace,
  'fencing.replace': inPlace,
  'fencing.key': restart,
  'fencing.address': inPlace,
  'fencing.port': inPlace,

  'cluster.stack': { ...clusterOption, effect: 'rebuild' },
  'cluster.tieBreaker': {
    ...rebuild,
    exceptions: [
      {
        effect: 'restart',
        condition: 'without Pacemaker',
        applies: ({ desired }) => desired.cluster.stack !== 'pacemaker',
      },
    ],
  },
  'cluster.token': {
    ...restart,
    exceptions: [
      {
        effect: 'in-place',
        condition: 'without Pacemaker',
        applies: ({ desired }) => desired.cluster.stack !== 'pacemaker',
      },
    ],
  },
  'cluster.consensus': clusterOption,
  'cluster.wait_for_all': clusterOption,
  'cluster.last_man_standing': clusterOption,
  'cluster.auto_tie_breaker': clusterOption,
  'cluster.resources': inPlace,
  'cluster.bootstrap': inPlace,
  'cluster.rejoin': inPlace,
  'cluster.health': inPlace,
  'cluster.units': inPlace,
  'cluster.accept': inPlace,
  'cluster.expectations': inPlace,
  'cluster.configVersion': inPlace,
  'cluster.services': inPlace,
  'dom0Cluster.name': rebuild,
  'dom0Cluster.node': rebuild,
};
