import { expect, test } from 'vitest';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import type { Argv, HostReader } from '../../../src/model/host.ts';
import {
  resolveBlockedRoutes,
  resolveAllowedRoutes,
  planRouteChanges,
  readSandboxRoutes,
} from '../../../src/places/sandbox/host/routes.ts';
import { createResolver } from '../../lab-resolver.ts';

const yaml = (extraYaml: string) => `hypervisor: kvm\nguests: {molly: {}}\n${extraYaml}`;
const createLab = (extraYaml = '') => parseLab(yaml(extraYaml), 'lab.yaml');

/** Creates a host with canned command output, keyed by the last argument. */
const createFakeHost = (responses: Readonly<Record<string, string>>) =>
  ({
    read: async (argv: Argv) => ({ argv, code: 0, stdout: responses[argv.at(-1) ?? ''] ?? '', stderr: '' }),
  }) as HostReader;

const machine = createFakeHost({
  global: '4: eth0    inet 192.0.2.2/24 brd 192.0.2.255 scope global',
  'deb.debian.org': '198.51.100.7    STREAM deb.debian.org\n',
  'cache.example': '10.0.0.8    STREAM cache.example\n10.0.0.8    DGRAM  \n',
});

const alwaysBlocked = ['169.254.0.0/16', '168.63.129.16', '100.100.100.200', '192.0.0.192', '192.0.2.2'];

test.each([
  ['', ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '100.64.0.0/10']],
  ['network: {subnet: 192.168.0.0/16}', ['10.0.0.0/8', '172.16.0.0/12', '100.64.0.0/10']],
  ['network: {lan: true}', []],
])(
  'a sandbox cannot reach its machine, credential servers or, without lan, private addresses: %s',
  async (extraYaml, ranges) => {
    const blocked = (await resolveBlockedRoutes(machine, createLab(extraYaml))).map((route) => route.split(' ')[1]);
    expect(blocked.toSorted()).toEqual([...alwaysBlocked, ...ranges].toSorted());
  },
);

test.each([
  ['', []],
  ['mirror: http://192.0.2.2/debian', ['192.0.2.2']],
  ['mirror: http://192.0.2.22/debian', []],
  ['proxy: http://cache.example:3142', ['10.0.0.8']],
  ['network: {dns: [172.16.0.53, 192.168.77.11]}', ['172.16.0.53']],
  ['mirror: http://100.100.100.200/', []],
])('servers in lab.yaml are reachable, except credential servers: %s', async (extraYaml, servers) => {
  const allowed = await resolveAllowedRoutes(machine, createLab(extraYaml), ['10.9.9.9 via 10.0.2.2 dev tap0']);
  expect(allowed.map((route) => route.split(' ')[0])).toEqual(servers);
});

test('a mirror stays reachable while its name does not resolve', async () => {
  const existing = ['10.0.0.8 via 10.0.2.2 dev tap0'];
  expect(await resolveAllowedRoutes(createFakeHost({}), createLab('mirror: http://cache.example/'), existing)).toEqual(
    existing,
  );
});

test('only routes that differ from those in the sandbox are changed', async () => {
  const show = 'default via 10.0.2.2 dev tap0 \nprohibit 10.0.0.0/8 metric 1000 \nprohibit 192.0.2.9 \n';
  const { blocked } = await readSandboxRoutes(createFakeHost({ show }));
  const desired = ['prohibit 10.0.0.0/8 metric 1000', 'prohibit 192.0.2.2 metric 1000'];
  expect(planRouteChanges(['ip'], blocked, desired, '')).toMatchObject([
    { input: 'route replace prohibit 192.0.2.2 metric 1000\nroute delete prohibit 192.0.2.9\n' },
  ]);
  expect(planRouteChanges(['ip'], desired, desired, '')).toEqual([]);
});

test('a lan value that cannot be enforced is rejected', () => {
  expect(() => createLab('network: {lan: true, internet: false}')).toThrow(
    /^lab\.yaml:3:16: .* requires "internet: true"/,
  );
  expect(() => parseLab('hypervisor: xen\nguests: {molly: {}}\nnetwork: {lan: true}', 'lab.yaml')).toThrow(
    'lan: cannot be enabled with Xen',
  );
  const resolveLab = createResolver(yaml('network: {lan: false}'), 'lab.yaml');
  expect(() => resolveLab({ hasSharedHosts: true })).toThrow(/^lab\.yaml:3:16: .* only in a sandbox/);
});
