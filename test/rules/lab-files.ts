import { stringify } from 'yaml';
import { hypervisorDrivers } from '../../src/drivers/index.ts';
import { InvalidInputError } from '../../src/model/errors.ts';
import { allKeys } from '../reference/keys.ts';
import { createResolver } from '../lab-resolver.ts';

/* A sample lab.yaml for every schema key. */

export const allHypervisors = Object.keys(hypervisorDrivers);

/** A file beside the example, so that the local files below exist. */
export const file = 'examples/resource-agent/lab.yaml';

export type LabConfig = Record<string, unknown>;

/** Returns the resolved lab or the validation error. */
export function tryResolveLab(config: LabConfig | string, hypervisor: string, name = file) {
  try {
    return createResolver(typeof config === 'string' ? config : stringify(config), name, hypervisor)({ hosts: 1 });
  } catch (error) {
    if (error instanceof InvalidInputError) return error;
    throw error;
  }
}

/** Splits a key into a concrete path: `guests.NAME.memory` refers to molly, and `mounts[].to` to the first mount. */
const splitKey = (key: string) =>
  key
    .replace('guests.NAME', 'guests.molly')
    .replace(/^disks.NAME/, 'disks.shared')
    .replaceAll('NAME', 'other')
    .replaceAll('[]', '.0')
    .split('.');

function setPath(into: LabConfig, [part = '', ...rest]: readonly string[], value: unknown): void {
  if (rest.length === 0) {
    into[part] = structuredClone(value);
    return;
  }
  if (typeof into[part] !== 'object') into[part] = rest[0] === '0' ? [] : {};
  setPath(into[part] as LabConfig, rest, value);
}

/** Builds a two-guest lab config with these keys. An `undefined` value omits its key. */
export function buildLabConfig(keys: LabConfig, base: LabConfig = { guests: { molly: {}, frederick: {} } }): LabConfig {
  const config = structuredClone(base);
  for (const [key, value] of Object.entries(keys)) setPath(config, splitKey(key), value);
  return config;
}

const sha256 = 'a'.repeat(64);
const cman = { 'cluster.stack': 'cman', toolstack: 'xm', 'image.install': 'none', 'network.subnet': '10.20.0.0/24' };
const service = { cluster: { stack: 'none', health: 'greeter', units: ['etcd'] } };
const images = (key: string) => [
  { [`${key}.install.debian`]: 'trixie' },
  { [`${key}.install.copy`]: '/srv/golden.img', [`${key}.install.sha256`]: sha256 },
  { [`${key}.oci`]: 'docker://node' },
];
const setups = (key: string) => [
  { [`${key}.packages`]: ['curl'] },
  {
    [`${key}.files[].from`]: 'greeter',
    [`${key}.files[].to`]: '/opt/greeter',
    [`${key}.files[].mode`]: '0755',
    [`${key}.run[].command`]: 'true',
    [`${key}.run[].files`]: ['greeter'],
  },
];
const networks = (key: string) =>
  Object.entries({
    bridge: 'br0',
    internet: true,
    lan: true,
    subnet: '10.1.2.0/24',
    address: '192.168.77.2',
    gateway: '192.168.77.2',
    dns: ['10.0.0.1'],
    mac: '02:00:00:00:00:00',
    cluster: true,
  }).map(([name, value]) => ({ [`${key}.${name}`]: value }));
const each = (key: string, ...values: readonly unknown[]) => values.map((value) => ({ [key]: value }));

/** Groups of related keys with non-default values. At least one hypervisor accepts each group. */
export const samples: readonly LabConfig[] = [
  ...Object.entries({
    name: 'dogs',
    host: 'sandbox',
    directory: '/scratch/labs',
    mirror: 'http://10.0.0.1/debian',
    proxy: 'http://10.0.0.1:3142',
    annotate: true,
    'guests.NAME.memory': '1G',
    'guests.NAME.vcpus': 2,
    'guests.NAME.address': '192.168.77.50',
    'guests.NAME.uuid': '8d1a8210-69de-4c55-8cf8-deb2356fc7b2',
    'guests.NAME.nodeId': 7,
    'guests.NAME.cluster': false,
    'guests.NAME.disk.device': '/dev/vg0/molly',
    'guests.NAME.disks.NAME.size': '2G',
    'guests.NAME.disks.NAME.device': '/dev/vg0/data',
    'image.path': '/srv/lab/default.img',
    'image.shared': false,
    'image.size': '20G',
    'image.uuid': '8d1a8210-69de-4c55-8cf8-deb2356fc7b2',
    'disks.NAME.size': '20G',
    'disks.NAME.target': 'vdd',
    'fencing.agent': './fence_mine',
    'fencing.options': { power_wait: 5 },
    'fencing.replace': true,
    'fencing.key': '/etc/cluster/dogs.key',
    'fencing.address': '225.0.0.13',
    'fencing.port': 1230,
    'cluster.token': 9000,
    'cluster.tieBreaker': 'quorum-disk',
    'cluster.consensus': 30_000,
    'cluster.wait_for_all': false,
    'cluster.last_man_standing': true,
    'cluster.auto_tie_breaker': true,
    'cluster.resources': 'resources.xml',
    'cluster.accept.NAME': 'we know',
    'cluster.expectations.NAME.with': 'none',
    'cluster.expectations.NAME.replicas': 'unconnected',
    'storage.directory': '/data',
  }).map(([key, value]) => ({ [key]: value })),
  ...each('toolstack', 'libvirt', 'xl'),
  ...each('system', 'debian'),
  ...each('fencing.device', 'ipmi', 'redfish', 'pdu', 'virsh', 'sbd'),
  ...each('cluster.stack', 'none'),
  ...each('storage', 'none'),
  ...each('disks', {}),
  ...images('image'),
  ...images('guests.NAME.image'),
  ...setups('setup'),
  ...setups('guests.NAME.setup'),
  ...networks('network'),
  ...networks('networks.NAME'),
  { networks: { lan: {}, ring: { cluster: true } } },
  { 'disks.NAME.device': '/dev/vg0/shared', storage: 'none' },
  { 'storage.disk': 'data', disks: { data: { size: '1G' } } },
  { 'mounts[].from': '.', 'mounts[].to': '/src', 'mounts[].writable': true },
  { 'clients.write': 'greeter', 'clients.read': 'greeter' },
  { 'cluster.health': 'greeter', 'cluster.units': ['etcd'], ...service },
  { 'cluster.bootstrap': ['true'], 'cluster.rejoin': ['true'], 'cluster.health': 'greeter' },
  { 'hosts.NAME.at': 'ssh://root@other', 'guests.NAME.host': 'other' },
  { ...cman, 'cluster.configVersion': 5, 'cluster.services.NAME.autostart': true },
  { ...cman, 'dom0Cluster.name': 'hosts', 'dom0Cluster.node': 'ayanami' },
  {
    ...cman,
    'image.install': undefined,
    'image.install.virtInstall.location': '/srv/tree',
    'image.install.virtInstall.extraArgs': ['text'],
  },
];

/**
 * Lists keys without a sample, except the hypervisor (set by `--hypervisor`) and unsupported per-guest installers.
 */
export const listKeysWithoutSample = (): readonly string[] =>
  allKeys
    .map(([key]) => key)
    .filter((key) => !/^hypervisor$|^guests.NAME.image.install.virtInstall/.test(key))
    .filter((key) => !samples.some((sample) => Object.keys(sample).some((one) => `${one}.`.startsWith(key))));
