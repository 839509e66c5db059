import { expect, test } from 'vitest';
import { diagnoseRouteToGuest } from '../../../src/drivers/checks/routes.ts';
import type { HostReader } from '../../../src/model/host.ts';
import type { Guest, LabOnHost } from '../../../src/config/lab.ts';
import { kvmLab } from '../../simulator/kvm-world.ts';

const lab: LabOnHost = { ...kvmLab, host: { ...kvmLab.firstHost, address: '192.168.77.1' } };
const frederick = lab.guests[1] as Guest;
const routeError = (reason: string) => ({ code: 2, stdout: '', stderr: `RTNETLINK answers: ${reason}\n` });
const routeResult = (output: string) => ({ code: 0, stdout: `${output} uid 0 \n    cache \n`, stderr: '' });
const viaEth0 = routeResult('192.168.77.12 dev eth0 src 10.0.2.15');
const viaGateway = routeResult('192.168.77.12 via 10.0.2.2 dev eth0 src 10.0.2.15');
const subnetRoute = '192.168.77.0/24 dev br0 proto kernel scope link src 192.168.77.1 \n';
const defaultRoute = 'default via 10.0.2.2 dev eth0 \n';
const subnetRouteFix = 'ip route replace 192.168.77.0/24 dev br0 src 192.168.77.1';
const hostRouteFix = 'ip route replace 192.168.77.12 dev br0 src 192.168.77.1';
const inspectCommand = 'ip rule show; ip route show table all';

/**
 * Recorded iproute2 6.1 output of `ip route get` and `ip route show to match`, with the command that fixed each
 * case.
 */
const cases: readonly (readonly [string, ReturnType<typeof routeError>, string, string | undefined])[] = [
  ['a correct route', routeResult('192.168.77.12 dev br0 src 192.168.77.1'), defaultRoute + subnetRoute, undefined],
  ['no route at all', routeError('Network is unreachable'), '', subnetRouteFix],
  ['only the default route', viaGateway, defaultRoute, subnetRouteFix],
  [
    'only the sandbox routes',
    routeError('Permission denied'),
    `${defaultRoute}prohibit 192.168.0.0/16 metric 1000 \n`,
    subnetRouteFix,
  ],
  ['a blackhole route', routeError('Invalid argument'), `${subnetRoute}blackhole 192.168.77.12 \n`, hostRouteFix],
  ['an unreachable route', routeError('No route to host'), `${subnetRoute}unreachable 192.168.77.12 \n`, hostRouteFix],
  ['a prohibit route', routeError('Permission denied'), `${subnetRoute}prohibit 192.168.77.12 \n`, hostRouteFix],
  ['a throw route', routeError('Network is unreachable'), `${subnetRoute}throw 192.168.77.12 \n`, hostRouteFix],
  [
    'a route through the wrong interface',
    viaEth0,
    `${defaultRoute}${subnetRoute}192.168.77.12 dev eth0 scope link \n`,
    hostRouteFix,
  ],
  [
    'the longest prefix of several, with its metric',
    routeError('Invalid argument'),
    `${defaultRoute}192.168.77.0/28 via 10.0.2.2 dev eth0 \n${subnetRoute}blackhole 192.168.77.12 metric 7 \n`,
    hostRouteFix,
  ],
  [
    'a multipath route',
    viaEth0,
    `${defaultRoute}${subnetRoute}192.168.77.12 \n` +
      '\tnexthop via 10.0.2.2 dev eth0 weight 1 \n' +
      '\tnexthop via 10.0.2.3 dev eth0 weight 1 \n',
    hostRouteFix,
  ],
  [
    'a bad host route and no subnet route',
    routeError('Permission denied'),
    `${defaultRoute}prohibit 192.168.77.12 \n`,
    hostRouteFix,
  ],
  [
    'a blackhole route for the entire subnet',
    routeError('Invalid argument'),
    'blackhole 192.168.77.0/24 \n',
    hostRouteFix,
  ],
  [
    'policy routing',
    routeResult('192.168.77.12 via 10.0.2.2 dev eth0 table 100 src 10.0.2.15'),
    defaultRoute + subnetRoute,
    inspectCommand,
  ],
];

const fakeDom0 = (routeLookup: ReturnType<typeof routeError>, routes: string) =>
  ({
    read: async (argv: readonly string[]) => {
      const output = {
        'ip route get 192.168.77.12': routeLookup,
        'ip route show to match 192.168.77.12': routeResult(''),
      }[argv.join(' ')];
      if (!output) throw new Error(`unexpected command: ${argv.join(' ')}`);
      return { argv, ...output, ...(argv.includes('show') ? { stdout: routes } : {}) };
    },
  }) as unknown as HostReader;

test.each(cases)('%s', async (_, routeLookup, routes, command) => {
  const problem = await diagnoseRouteToGuest(fakeDom0(routeLookup, routes), lab, frederick);
  expect(problem?.cause.fix.command).toBe(command);
  expect(problem?.cause.name).toBe(command && 'no-route');
  // Read-only commands are left to the user; --fix runs exactly the command shown.
  const change = problem?.cause.fix.change;
  expect(change && 'argv' in change && change.argv.join(' ')).toBe(command === inspectCommand ? undefined : command);
});
