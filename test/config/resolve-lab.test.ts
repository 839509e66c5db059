import { readFileSync } from 'node:fs';
import { describe, expect, it, test } from 'vitest';
import { DEFAULT_LAB_SOURCE, type Lab } from '../../src/config/lab.ts';
import { getTokenTimeoutMs } from '../../src/config/token-timeout.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { getLocalMachine } from '../../src/places/sandbox/machines.ts';
import { createResolver } from '../lab-resolver.ts';

const MiB = 1024 ** 2;
const GiB = 1024 ** 3;

/** The contract's lab.yaml, resolved by hand. The MAC addresses match the cookbook's: …:fe and …:ff. */
const dom0 = {
  name: 'dom0',
  runDirectory: '/run',
  sshKeyType: 'ed25519',
  addressOnBridge: true,
  domainFiles: '/etc/xen',
  consoles: '/var/log/xen/console',
  hasPrivateBridges: true,
  disks: 'xvd',
  token: 21_000,
} as const;

const lan = {
  name: 'lan',
  bridge: 'lab-c0a84d00',
  made: { internet: false },
  subnet: '192.168.77.0/24',
  prefix: 24,
  mac: '00:16:3e:00:cf:fd',
  cluster: true,
};
const image = {
  shared: true,
  path: '/guests/default.img',
  bytes: 10 * GiB,
  install: { by: 'debian', suite: 'bookworm' },
  packages: [],
  suffix: '',
  uuid: 'eae5a45b-1ae5-5b25-80a8-5db84f179fa0',
} as const;

const LOLCATS: Lab = {
  getFile: expect.any(Function),
  name: 'lolcats',
  firstHost: dom0,
  hosts: [dom0],
  mounts: [],
  hasSharedHosts: false,
  ownsHosts: false,
  guestCapabilities: { noun: 'VM', hasOwnKernel: true, hasDisks: true, mayStall: true },
  hypervisor: 'xen',
  toolstack: 'xl',
  system: 'debian',
  guests: [
    {
      name: 'molly',
      host: 'dom0',
      memoryMiB: 512,
      vcpus: 1,
      address: '192.168.77.11',
      uuid: '54ea7637-6b34-5d5e-be13-b578c0669e74',
      mac: '00:16:3e:00:cf:fe',
      nodeId: 1,
      cluster: true,
      disk: '/guests/molly.img',
      disks: [],
      image,
      domainFile: '/etc/xen/molly',
    },
    {
      name: 'frederick',
      host: 'dom0',
      memoryMiB: 512,
      vcpus: 1,
      address: '192.168.77.12',
      uuid: 'fb9d5188-fc77-5808-9e2e-c93e46a9248d',
      mac: '00:16:3e:00:cf:ff',
      nodeId: 2,
      cluster: true,
      disk: '/guests/frederick.img',
      disks: [],
      image,
      domainFile: '/etc/xen/frederick',
    },
  ],
  image,
  archive: {},
  disks: [
    { name: 'quorum', path: '/guests/quorum.dsk', bytes: 10 * MiB, device: 'xvdb' },
    { name: 'shared', path: '/guests/shared.dsk', bytes: 10 * GiB, device: 'xvdc' },
  ],
  network: lan,
  networks: [lan],
  fencing: { device: ['xvm'], options: {}, key: '/etc/cluster/fence_xvm.key', address: '225.0.0.12', port: 1229 },
  cluster: { stack: 'pacemaker', token: 21000, perFurtherNode: 2500 },
  sharedDirectory: '/shared',
  storage: {
    disk: { name: 'shared', path: '/guests/shared.dsk', bytes: 10 * 1024 ** 3, device: 'xvdc' },
    directory: '/shared',
    table: 'lolcats:shared',
  },
  dom0Cluster: { name: 'lolcats-dom0' },
  existing: [],
  leaving: [],
  annotate: false,
  source: expect.any(String) as string,
};

const CONTRACT = `name: lolcats               # cluster name, at most 16 of [A-Za-z0-9_-]
host: sandbox
toolstack: xl               # xl | xm | libvirt
guests:
  molly:     {memory: 512M, vcpus: 1, address: 192.168.77.11}
  frederick: {}
image:   {path: /guests/default.img, size: 10G, install: {debian: bookworm}}
disks:   {quorum: {size: 10M, target: xvdb}, shared: {size: 10G, target: xvdc}}
network: {bridge: xenbr0, subnet: 192.168.77.0/24, mac: "00:16:3e:00:cf:fd"}
fencing: {key: /etc/cluster/fence_xvm.key, address: 225.0.0.12, port: 1229}
cluster: {stack: pacemaker, token: 21000}    # pacemaker | cman
annotate: false
`;

const parse = (text: string) => parseLab(text, 'lab.yaml');

describe('defaults', () => {
  it("match the cookbook's lab", () => expect(parseLab(...DEFAULT_LAB_SOURCE)).toEqual(LOLCATS));
  it("match the contract's lab.yaml", () => {
    const sandbox = { ...dom0, at: 'sandbox' };
    const network = { ...lan, bridge: 'xenbr0', made: undefined };
    expect(parse(CONTRACT)).toEqual({ ...LOLCATS, firstHost: sandbox, hosts: [sandbox], network, networks: [network] });
  });
  it('match examples/lab.yaml', () => {
    expect(parse(readFileSync('examples/lab.yaml', 'utf8'))).toEqual(LOLCATS);
  });
  it('fill in empty sections', () => {
    expect(parse('guests: {molly: , frederick: }\nimage:\nnetwork:\nfencing:\ncluster:\n')).toEqual(LOLCATS);
  });
});

it('with KVM, lab creates the bridge if lab.yaml specifies none, and always in a sandbox', () => {
  const createKvmResolver = (text: string) =>
    createResolver(`hypervisor: kvm\nguests: {molly: {}}\n${text}`, 'lab.yaml');
  const resolveWithBridge = createKvmResolver('network: {bridge: br0}');
  expect(createKvmResolver('')().network).toMatchObject({ bridge: 'lab-c0a84d00', made: { internet: true } });
  expect(resolveWithBridge().network.made).toBeUndefined();
  expect(resolveWithBridge({ machine: getLocalMachine() }).network).toMatchObject({
    bridge: 'br0',
    made: { internet: true },
  });
});

describe('guests', () => {
  it('without an address get the next free one from .11 up, in order', () => {
    const { guests } = parse('guests: {a: {}, b: {address: 192.168.77.11}, c: {}, d: {address: 192.168.77.13}, e: {}}');
    expect(guests.map(({ address }) => address.slice(11))).toEqual(['12', '11', '14', '13', '15']);
  });
  it("never default to the host's address or the subnet's first, which is usually the router's", () => {
    const text = 'guests: {a: {}, b: {}}\nnetwork: {subnet: 10.0.0.0/28, address: 10.0.0.12}';
    expect(parse(text).guests.map(({ address }) => address)).toEqual(['10.0.0.11', '10.0.0.13']);
    const resolved = createResolver(
      'guests: {a: {}, b: {}}',
      'lab.yaml',
    )({
      addresses: new Map([['dom0', '192.168.77.11']]),
    });
    expect(resolved.guests.map(({ address }) => address)).toEqual(['192.168.77.12', '192.168.77.13']);
    expect(resolved.firstHost.address).toBe('192.168.77.11');
  });
  it('fit into a small subnet, below .11', () => {
    const { guests, network } = parse('guests: {a: {}, b: {}}\nnetwork: {subnet: 10.1.2.248/29}');
    expect(guests.map(({ address }) => address)).toEqual(['10.1.2.250', '10.1.2.251']);
    expect(network).toMatchObject({ subnet: '10.1.2.248/29', prefix: 29 });
  });
  it('wrap around to addresses below .11 once the higher ones run out', () => {
    const { guests } = parse('guests: {a: {}, b: {}, c: {}, d: {}, e: {}}\nnetwork: {subnet: 10.0.0.0/28}');
    expect(guests.map(({ address }) => address.slice(7))).toEqual(['11', '12', '13', '14', '2']);
  });
  it('have a stable UUID derived from the lab and guest names', () => {
    expect(parse('guests: {frederick: }').guests[0]?.uuid).toBe(LOLCATS.guests[1]?.uuid);
    expect(parse('name: dogs\nguests: {molly: }').guests[0]?.uuid).not.toBe(LOLCATS.guests[0]?.uuid);
  });
  it('are stored next to the base image and have their memory in MiB', () => {
    const [molly] = parse('guests: {molly: {memory: 2GiB, vcpus: 4}}\nimage: {path: /default.img}').guests;
    expect(molly).toMatchObject({ memoryMiB: 2048, vcpus: 4, disk: '/molly.img' });
  });
  it('may share settings through an alias', () => {
    expect(parse('guests: {a: &it {memory: 1G}, b: *it}').guests.map(({ memoryMiB }) => memoryMiB)).toEqual([
      1024, 1024,
    ]);
  });
  it('may be named after Object.prototype properties', () => {
    expect(parse('guests: {constructor: }\ndisks: {constructor: {size: 1G}}').disks[0]?.device).toBe('xvdb');
  });
});

describe('shared disks', () => {
  const devices = (text: string) =>
    parse(`guests: {a: }\ndisks: ${text}`).disks.map(({ name, device }) => [name, device]);
  it('are empty for {}', () => expect(devices('{}')).toEqual([]));
  it('are ordered by device', () => {
    expect(devices('{one: {size: 1M, target: xvdz}, two: {size: 1M, target: xvdd}}')).toEqual([
      ['two', 'xvdd'],
      ['one', 'xvdz'],
    ]);
  });
  it("use the first free device, though quorum and shared prefer the cookbook's", () => {
    expect(devices('{data: {size: 1G}, shared: {}, quorum: {}, log: {target: xvdb, size: 1M}}')).toEqual([
      ['log', 'xvdb'],
      ['shared', 'xvdc'],
      ['data', 'xvdd'],
      ['quorum', 'xvde'],
    ]);
  });
});

describe('install', () => {
  const checksum = 'AB'.repeat(32);
  it.each([
    ['none', { by: 'none' }],
    [
      `{copy: /srv/golden.img, sha256: ${checksum}}`,
      { by: 'copy', from: '/srv/golden.img', sha256: checksum.toLowerCase() },
    ],
    [
      `{copy: "https://x.org/a?b=c", sha256: ${checksum}}`,
      { by: 'copy', from: 'https://x.org/a?b=c', sha256: checksum.toLowerCase() },
    ],
  ])('%s', (text, install) => expect(parse(`guests: {a: }\nimage: {install: ${text}}`).image.install).toEqual(install));

  it.each([
    ['{virtInstall: {location: http://x.org/el6}}', { by: 'virtInstall', location: 'http://x.org/el6', extraArgs: [] }],
    [
      '{virtInstall: {location: /srv/el6, extraArgs: [ks=http://x.org/ks.cfg, text]}}',
      { by: 'virtInstall', location: '/srv/el6', extraArgs: ['ks=http://x.org/ks.cfg', 'text'] },
    ],
  ])('%s with xm', (text, install) =>
    expect(
      parse(`toolstack: xm\ncluster: {stack: cman}\nguests: {a: }\nimage: {install: ${text}}`).image.install,
    ).toEqual(install),
  );

  it('uses a separate image, next to the base image, for a guest with another release', () => {
    const text = 'guests: {a: {image: {install: {debian: trixie}}}, b: {image: {install: {debian: bookworm}}}, c: }';
    const [trixieImage, ...others] = parse(text).guests.map((guest) => guest.image);
    expect(trixieImage).toEqual({
      ...image,
      path: '/guests/default_trixie.img',
      install: { by: 'debian', suite: 'trixie' },
      suffix: '_trixie',
    });
    expect(others).toEqual([image, image]);
  });
});

it.each([
  'local',
  'sandbox',
  'ssh://ayanami',
  'ssh://xen_dom0',
  'ssh://root@dom0+rack#3/',
  'ssh://root@10.0.0.1:2222',
  'ssh://root@[fe80::1]:22',
  'qemu:///system',
  'qemu+ssh://root@ayanami:2222/system',
])('host: %s', (host) => expect(parse(`guests: {a: }\nhost: "${host}"`).firstHost.at).toBe(host));

const twoGuests = 'guests: {molly: , frederick: }\n';
const cman = `${twoGuests}toolstack: xm\nimage: {install: none}\n`;
const deferParse = (text: string) => () => parseLab(text, 'lab.yaml');

it('the tie-breaker is off by default, and uses the disk named quorum when enabled', () => {
  expect(parseLab(twoGuests, 'lab.yaml').cluster.tieBreaker).toBeUndefined();
  expect(parseLab(`${twoGuests}cluster: {tieBreaker: none}`, 'lab.yaml').cluster.tieBreaker).toBeUndefined();
  const text = `${twoGuests}disks: {quorum: {size: 20M, target: xvdd}}\ncluster: {tieBreaker: quorum-disk}`;
  const { cluster, disks } = parseLab(text, 'lab.yaml');
  expect(cluster.tieBreaker).toMatchObject({ name: 'quorum', device: 'xvdd', bytes: 20 * 1024 ** 2 });
  expect(disks).toContain(cluster.tieBreaker);
});

test('a guest outside the cluster does not count as a node and has no shared disk', () => {
  const lab = parseLab(
    'hypervisor: kvm\nguests: {a: , b: , c: {cluster: false, disks: {data: 1G}}}\ncluster: {tieBreaker: quorum-disk}',
    'lab.yaml',
  );
  expect(getTokenTimeoutMs(lab)).toBe(lab.cluster.token);
  expect(lab.guests[2]?.disks).toMatchObject([{ name: 'data', device: 'vdb' }]);
  expect(deferParse('guests: {a: {cluster: false}}')).toThrow('guests: at least one guest must be a cluster node');
});

describe('a tie breaker that cannot work', () => {
  it.each([
    [
      `${twoGuests}disks: {shared: }\ncluster: {tieBreaker: quorum-disk}`,
      'lab.yaml:3:23: cluster.tieBreaker: this tiebreaker requires a shared disk named "quorum"',
    ],
    [
      `${twoGuests}hypervisor: kvm\ndisks: {shared: }\nfencing: {device: sbd}`,
      'lab.yaml:4:19: fencing.device: this fence device requires a shared disk named "quorum"',
    ],
    [
      `${twoGuests}disks: {quorum: {size: 9M}, shared: }\ncluster: {tieBreaker: quorum-disk}`,
      'lab.yaml:2:24: disks.quorum.size: found "9M", expected at least 10M for a quorum disk',
    ],
    [
      'guests: {molly: }\ncluster: {tieBreaker: quorum-disk}',
      'lab.yaml:2:23: cluster.tieBreaker: "quorum-disk" requires an even number of nodes, but the cluster has 1',
    ],
    [
      'guests: {a: , b: , c: }\ncluster: {tieBreaker: quorum-disk}',
      'lab.yaml:2:23: cluster.tieBreaker: "quorum-disk" requires an even number of nodes, but the cluster has 3',
    ],
    [
      `${twoGuests}disks: {quorum: {size: 1G}}\nstorage: {disk: quorum}\ncluster: {tieBreaker: quorum-disk}`,
      'lab.yaml:3:17: storage.disk: the quorum disk cannot also hold the shared filesystem',
    ],
    [
      `${cman}cluster: {stack: cman, tieBreaker: quorum-disk, token: 17000}`,
      'lab.yaml:4:56: cluster.token: found the number 17000, expected more than 17000 milliseconds ' +
        '(recommended: 21000)',
    ],
    [
      `${twoGuests}cluster: {tieBreaker: quorumdisk}`,
      'lab.yaml:2:23: cluster.tieBreaker: found "quorumdisk", expected "none" or "quorum-disk"',
    ],
  ])('%j', (text, message) => expect(deferParse(text)).toThrow(message));

  it('is accepted at the limit', () => {
    expect(deferParse(`${cman}cluster: {stack: cman, tieBreaker: quorum-disk, token: 17001}`)).not.toThrow();
    expect(deferParse(`${twoGuests}cluster: {tieBreaker: quorum-disk, token: 1000}`)).not.toThrow();
    expect(deferParse('guests: {a: , b: , c: , d: }\ncluster: {tieBreaker: quorum-disk}')).not.toThrow();
  });
});

test('the token timeout is longer on Xen', () => {
  const resolveLab = createResolver('guests: {molly: {}, frederick: {}}', 'lab.yaml');
  const token = (hypervisor: string) => resolveLab({ hypervisor }).cluster.token;
  expect([token('kvm'), token('xen')]).toEqual([5000, 21_000]);
});

test('corosync waits longer for each guest after the second', () => {
  const token = (count: number) => {
    const guests = Object.fromEntries(Array.from({ length: count }, (_, n) => [`g${n}`, {}]));
    return getTokenTimeoutMs(createResolver(JSON.stringify({ guests }), 'lab.yaml')({ hypervisor: 'kvm' }));
  };
  expect([1, 2, 3, 4].map(token)).toEqual([5000, 5000, 7500, 10_000]);
});
