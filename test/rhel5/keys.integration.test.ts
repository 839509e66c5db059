import { hash } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { allKeys } from '../reference/keys.ts';
import { installBaseImage, openWorld, sleepBriefly } from '../simulator/red-hat/world.ts';
import { createProject, minimalConfig, type Project } from './simulated-dom0.ts';

/* Uses every lab.yaml key on the simulated RHEL 5 dom0. */

const setup = (name: string) => ({
  files: [{ from: 'motd', to: `/etc/${name}`, mode: '0600' }],
  run: [`touch /root/${name}`, { command: `cp /etc/${name} /root/${name}.copy`, files: ['motd'] }],
});
const network = {
  bridge: 'xenbr0',
  subnet: '10.20.0.0/24',
  address: '10.20.0.5',
  gateway: '10.20.0.254',
  dns: ['10.20.0.253'],
  mac: '00:16:3e:00:00:10',
  cluster: true,
  internet: false,
};

/** Each lab.yaml, with the text that files on the machines must then contain. */
const working: readonly (readonly [title: string, config: object, files: Readonly<Record<string, string>>])[] = [
  [
    'guests and their setup',
    {
      name: 'nerv',
      hypervisor: 'xen',
      system: 'red-hat-5',
      annotate: true,
      guests: {
        rei: { memory: '300M', vcpus: 2, address: '10.20.0.21', nodeId: 7, setup: setup('own') },
        asuka: { uuid: '8d1a8210-69de-4c55-8cf8-deb2356fc7b2' },
        client: { cluster: false },
      },
      setup: setup('all'),
    },
    {
      'dom0/etc/xen/rei': 'vcpus = 2',
      'dom0/etc/xen/asuka': '8d1a8210-69de',
      'rei/etc/cluster/cluster.conf': 'nodeid="7"',
      'rei/root/own.copy': 'hello',
      'client/root/all.copy': 'hello',
    },
  ],
  [
    'the image, the disks and the network',
    {
      host: 'ssh://root@ayanami',
      image: {
        path: '/srv/base.img',
        size: '2G',
        uuid: '46fcd834-e5b5-17ba-c3df-a4091fd62955',
        shared: false,
        install: { virtInstall: { location: 'http://server.example/rhel5', extraArgs: ['text'] } },
      },
      disks: { quorum: { size: '20M' }, data: { size: '1G', target: 'xvde' } },
      storage: { disk: 'data', directory: '/data' },
      network,
    },
    {
      'dom0/etc/xen/molly': 'tap:aio:/srv/data.dsk,xvde,w!',
      'molly/etc/fstab': '/dev/xvde /data',
      'molly/etc/resolv.conf': '10.20.0.253',
      'molly/etc/sysconfig/network-scripts/ifcfg-eth0': 'GATEWAY=10.20.0.254',
    },
  ],
  [
    'the cluster and its fencing',
    {
      cluster: {
        stack: 'cman',
        token: 30_000,
        tieBreaker: 'quorum-disk',
        configVersion: 41,
        services: { web: { autostart: true } },
      },
      fencing: { device: 'xvm', key: '/etc/cluster/own.key', address: '225.0.0.13' },
      dom0Cluster: { name: 'desktop', node: 'ayanami' },
    },
    { 'molly/etc/cluster/cluster.conf': 'token="30000"', 'dom0/etc/cluster/cluster.conf': 'name="desktop"' },
  ],
  [
    'a named network, without a dom0 cluster or shared storage',
    {
      networks: { lan: network },
      dom0Cluster: 'none',
      storage: 'none',
    },
    { 'molly/etc/resolv.conf': '10.20.0.253' },
  ],
  [
    'the keys that only sandboxes, Debian images and the testing commands read',
    {
      directory: '/srv/lab',
      mirror: 'http://mirror.example/debian',
      proxy: 'http://proxy.example:3128',
      clients: { write: 'program', read: 'program' },
      cluster: {
        accept: { 'lost-writes': 'by design' },
        expectations: { web: { with: 'none', replicas: 'unconnected' } },
      },
    },
    {},
  ],
];

const withGuest = (molly: object) => ({ guests: { molly, frederick: {} } });
const kickstart = minimalConfig.image.install;

/** Each lab.yaml, with the reason that lab must give. */
const refused: readonly (readonly [config: object, reason: string | RegExp])[] = [
  [{ mounts: [{ from: 'src', to: '/src', writable: false }] }, 'read-only bind mounts'],
  [{ setup: { packages: ['httpd'] } }, 'not supported for RHEL 5'],
  [withGuest({ setup: { packages: ['httpd'] } }), 'not supported for RHEL 5'],
  [{ image: { install: { debian: 'bookworm' } } }, 'Debian does not ship cman'],
  [{ image: { oci: 'docker://registry.example/a' } }, 'only containers'],
  [withGuest({ image: { install: { debian: 'trixie' } } }), 'Debian does not ship cman'],
  [withGuest({ image: { install: kickstart } }), 'a per-guest image supports only'],
  [withGuest({ image: { oci: 'docker://registry.example/a' } }), 'only containers'],
  [withGuest({ disk: { device: '/dev/vg/molly' } }), 'the xm toolstack does not support'],
  [withGuest({ disks: { a: { size: '1G' }, b: { device: '/dev/vg/b' } } }), 'the xm toolstack does not support'],
  [{ disks: { shared: { device: '/dev/vg/shared' } } }, 'the xm toolstack does not support'],
  [{ hosts: { a: { at: 'ssh://root@a' } }, ...withGuest({ host: 'a' }) }, "already defines the lab's hosts"],
  [{ network: { lan: false } }, 'only in a sandbox'],
  [{ networks: { a: { lan: true } } }, 'cannot be enabled with Xen'],
  [{ network: { internet: true } }, 'cannot be enabled with Xen'],
  [{ fencing: { device: 'ipmi' } }, 'not supported with the xm toolstack'],
  [{ fencing: { agent: './fence_mine' } }, 'cman'],
  [{ fencing: { options: { delay: 5 } } }, 'cman'],
  [{ fencing: { port: 1230 } }, 'cman'],
  [{ fencing: { replace: true } }, /pacemaker|cman/i],
  ...[
    { consensus: 30_000 },
    { wait_for_all: true },
    { last_man_standing: true },
    { auto_tie_breaker: true },
    { resources: 'resources.xml' },
    { bootstrap: ['true'] },
    { rejoin: ['true'] },
    { health: 'program', units: ['httpd'] },
  ].map((cluster) => [{ cluster }, /can be set only if cluster.stack is|requires/] as const),
];

const copiedImage = (sha256: string) => ({ install: { copy: '/srv/rhel5.img', sha256 } });
const withCopiedImages = (sha256: string) => ({
  image: copiedImage(sha256),
  ...withGuest({ image: copiedImage(sha256) }),
});

async function createProjectWithFiles(config: object): Promise<Project> {
  const withoutNetwork = 'networks' in config && { network: undefined };
  const project = await createProject({ ...minimalConfig, ...withoutNetwork, ...config });
  mkdirSync(join(project.cwd, 'src'));
  writeFileSync(join(project.cwd, 'motd'), 'hello');
  writeFileSync(join(project.cwd, 'resources.xml'), '<resources/>');
  for (const name of ['program', 'fence_mine']) writeFileSync(join(project.cwd, name), '#!/bin/sh\n', { mode: 0o755 });
  return project;
}

/** Whether a value has the key, given as in the reference: `guests.NAME.memory` or `mounts[].to`. */
function hasKey(value: unknown, [name, ...rest]: readonly string[]): boolean {
  if (name === undefined) return value !== undefined;
  if (typeof value !== 'object' || value === null) return false;
  const children = ['NAME', '[]'].includes(name) ? Object.values(value) : [Reflect.get(value, name)];
  return children.some((child) => hasKey(child, rest));
}

test('every key has a case', () => {
  const configs = [
    minimalConfig,
    ...working.map(([, config]) => config),
    ...refused.map(([config]) => config),
    withCopiedImages(''),
  ];
  const hasCase = (key: string) => configs.some((config) => hasKey(config, key.split(/\.|(?=\[)/)));
  // A guest's image rejects `virtInstall` as a whole.
  const keys = allKeys.map(([key]) => key).filter((key) => !key.startsWith('guests.NAME.image.install.virtInstall.'));

  expect(keys.filter((key) => !hasCase(key))).toEqual([]);
});

async function expectToBuildAndDestroy({ lab, at }: Project, files: Readonly<Record<string, string>>): Promise<void> {
  async function expectSuccess(line: string): Promise<void> {
    const { code, output } = await lab(line);
    expect(code, output).toBe(0);
  }
  await expectSuccess('up');
  for (const [path, text] of Object.entries(files)) expect(readFileSync(at('', path), 'utf8'), path).toContain(text);
  await expectSuccess('up --dry-run --detailed-exitcode');
  await expectSuccess('destroy --yes');
}

test.each(working)('a lab can set %s', async (_, config, files) => {
  await expectToBuildAndDestroy(await createProjectWithFiles(config), files);
});

test('a lab can copy prebuilt images, but only if their checksum matches', async () => {
  const project = await createProjectWithFiles(withCopiedImages('0'.repeat(64)));
  const world = openWorld(join(project.cwd, 'world'));
  await installBaseImage(world, 'http://server.example/rhel5', 64 * 1024 ** 2);
  await sleepBriefly();
  for (const line of ['mkdir /srv', 'mv /guests/default.img /srv/rhel5.img', 'rm /etc/xen/Default'])
    await world.sh('dom0', line);

  expect(await project.lab('up')).toMatchObject({ code: 1, output: expect.stringContaining('did NOT match') });

  const sha256 = hash('sha256', readFileSync(project.at('dom0', '/srv/rhel5.img')));
  writeFileSync(join(project.cwd, 'lab.yaml'), JSON.stringify({ ...minimalConfig, ...withCopiedImages(sha256) }));
  await expectToBuildAndDestroy(project, { 'molly/etc/redhat-release': 'release 5' });
});

test.each(refused)('%j is refused with the reason before any change', async (config, reason) => {
  const { lab, describeMachines } = await createProjectWithFiles(config);
  const before = describeMachines();

  expect(await lab('up')).toMatchObject({ code: 2, output: expect.stringMatching(reason) });
  expect(describeMachines()).toEqual(before);
});
