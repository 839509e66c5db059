import { afterEach, describe, expect, test, vi } from 'vitest';
import { getDrivers } from '../../../src/drivers/index.ts';
import { waitForServiceHealthy } from '../../../src/drivers/clusters/service/steps.ts';
import { filterLabToNodes } from '../../../src/config/nodes.ts';
import { assertDefined } from '../../../src/util/assert-defined.ts';
import { UnreachableError } from '../../../src/model/errors.ts';
import type { Argv, HostReader } from '../../../src/model/host.ts';
import { fakeServiceHosts, type HealthResponse, parseServiceLab } from './service-fixture.ts';

const lab = parseServiceLab('stack: none, health: health.sh, units: [etcd.service, proxy]');
const { cluster } = getDrivers(lab);
const service = assertDefined(cluster.service, 'the service');

afterEach(() => vi.useRealTimers());

describe('lab.yaml', () => {
  test.each([
    ['stack: none, health: health.sh', 'cluster.health: requires cluster.units to be set as well'],
    ['stack: none, units: [etcd]', 'cluster.units: requires cluster.health to be set as well'],
    ['health: health.sh, units: [etcd]', 'cluster.units: can be set only if cluster.stack is "none"'],
    ['stack: none, health: health.sh, units: []', 'expected a list of systemd units'],
    ['stack: none, health: health.sh, units: etcd', 'expected a list of systemd units'],
    ['stack: none, health: health.sh, units: [--all]', 'expected a systemd unit name'],
    ['stack: none, health: health.sh, units: ["a; reboot"]', 'expected a systemd unit name'],
  ])('rejects %s', (settings, message) => {
    expect(() => parseServiceLab(settings)).toThrow(message);
  });

  test('installs the health check only on nodes', () => {
    expect(lab.guests.map(({ setup }) => setup?.files.length)).toEqual([1, 1, 1, undefined]);
  });
});

describe('the service view', () => {
  test('is healthy if all nodes are healthy and one reports itself as leader by name or address', async () => {
    const view = await service.view(fakeServiceHosts({ e1: 'e2\n', e2: '192.168.77.12\n', e3: '' }));

    expect(view).toMatchObject({ quorate: true, online: ['e1', 'e2', 'e3'], troubles: [] });
    expect(view.promoted).toEqual(new Map([['etcd', ['e2']]]));
  });

  test.each<[string, HealthResponse, string]>([
    ['fails', { code: 1, stdout: 'e1', stderr: 'no quorum\nmore' }, 'e1 is unhealthy: no quorum'],
    ['exits with 124', { code: 124, stderr: 'no reply from peer' }, 'e1 is unhealthy: no reply from peer'],
    [
      'hangs',
      { code: 124, stdout: 'e1', stderr: "timeout: sending signal TERM to command '/usr/local/sbin/lab-health'\n" },
      'the health check on e1 timed out after 10 s',
    ],
    ['is missing', { code: 127, stderr: 'not found' }, 'the health check on e1 could not be run: not found'],
    [
      'prints invalid output',
      'e1\nok',
      'the health check on e1 printed "e1\\nok"; it must print the leader\'s name (one of e1, e2, e3) or nothing',
    ],
    [
      'prints a name that is not a node',
      'client',
      'the health check on e1 printed "client"; it must print the leader\'s name (one of e1, e2, e3) or nothing',
    ],
    [
      'is unreachable',
      new UnreachableError('e1', 'no route'),
      expect.stringMatching(/^e1 is not responding: .*no route/),
    ],
  ])('has no leader if the leader’s health check %s, even if the others follow it', async (_, e1, problem) => {
    const view = await service.view(fakeServiceHosts({ e1, e2: 'e1', e3: 'e1' }));

    expect(view).toMatchObject({ quorate: false, online: ['e2', 'e3'], troubles: ['etcd has no leader', problem] });
  });

  test('has no quorum with two leaders', async () => {
    const view = await service.view(fakeServiceHosts({ e1: 'e1', e2: 'e2', e3: 'e2' }));

    expect(view).toMatchObject({ quorate: false, troubles: ['etcd has multiple leaders: e1 and e2'] });
  });

  test('is unhealthy while a guest is following a non-leader', async () => {
    const view = await service.view(fakeServiceHosts({ e1: 'e1', e2: 'e3', e3: 'e1' }));

    expect(view.troubles).toEqual(['e2 is following e3, but the leader is e1']);
  });

  test.each([
    ['paused', 'e1 is paused'],
    ['running', 'e1 is not responding'],
  ])('continues without an unresponsive %s guest and ignores its late response', async (domain, problem) => {
    vi.useFakeTimers();
    let respond: (text: string) => void = () => {};
    const responses: Record<string, HealthResponse> = {
      e1: new Promise((resolve) => (respond = resolve)),
      e2: 'e2',
      e3: 'e2',
    };
    const hosts = fakeServiceHosts(responses, domain);

    const first = service.view(hosts);
    await vi.runAllTimersAsync();
    expect((await first).troubles).toEqual([problem]);
    // No timers advance here, which proves that lab does not wait for this guest again.
    expect((await service.view(hosts)).troubles).toEqual([problem]);

    respond('e1');
    responses.e1 = 'e2';
    await vi.runAllTimersAsync();
    expect((await service.view(hosts)).troubles).toEqual([]);
  });
});

test.for([
  ['unhealthy', 'failed', 'e2 is unhealthy, and its unit proxy has failed and is not being restarted'],
  ['unhealthy', 'activating', undefined],
  ['unhealthy', 'inactive', undefined],
  ['healthy', 'failed', undefined],
] as const)('a node that is %s, with a unit that is %s, ends the wait: %s', async ([is, state, cause]) => {
  const health = async (_: unknown, { name }: { name: string }) => ({
    guest: name,
    is: name === 'e2' ? is : 'healthy',
    message: '',
  });
  const read = async (argv: Argv) => ({ stdout: `ActiveState=${argv.at(-1) === 'proxy' ? state : 'active'}\n` });
  const host = { read } as unknown as HostReader;
  const { waitPolicy } = waitForServiceHealthy(filterLabToNodes(lab), { ...service, health });

  const error = await waitPolicy?.findPermanentCause?.({ host, on: () => host });

  expect(error?.message).toBe(cause);
  expect(error?.hint?.includes('ssh e2 ')).toBe(cause && true);
});
