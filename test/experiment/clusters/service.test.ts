import { describe, expect, test } from 'vitest';
import { getDrivers } from '../../../src/drivers/index.ts';
import { createServiceTestAdapter } from '../../../src/experiment/clusters/service/index.ts';
import { HealthFollower } from '../../../src/experiment/observer/logs/health-follower.ts';
import { faultsByName } from '../../../src/experiment/faults/all.ts';
import { assertDefined } from '../../../src/util/assert-defined.ts';
import { InvalidInputError, UnreachableError } from '../../../src/model/errors.ts';
import {
  buildInitialEvents,
  parseClusterEvents,
  describeClusterEvent,
} from '../../../src/experiment/history/events.ts';
import { fakeServiceHosts, type HealthResponse, parseServiceLab } from '../../drivers/clusters/service-fixture.ts';

const lab = parseServiceLab('stack: none, health: health.sh, units: [etcd.service, proxy]');
const { cluster } = getDrivers(lab);
const service = assertDefined(cluster.service, 'the service');

test('the recorder reports each guest state change once', async () => {
  const responses: Record<string, HealthResponse> = { e1: 'e1', e2: 'e1', e3: 'e1' };
  const hosts = fakeServiceHosts(responses);
  const initialEvents = buildInitialEvents(['e1', 'e2', 'e3'], await service.view(hosts));
  const e1 = assertDefined(lab.guests[0], 'e1');
  const follower = new HealthFollower(
    'e1',
    () => service.health(hosts, e1),
    () => false,
  );
  const events = () =>
    parseClusterEvents(follower.journal, initialEvents, createServiceTestAdapter(service, [])).map(
      describeClusterEvent,
    );

  responses.e1 = new UnreachableError('e1', 'no route');
  await expect.poll(events, { timeout: 20_000 }).toHaveLength(2);
  responses.e1 = 'e2';
  await expect.poll(events, { timeout: 20_000 }).toHaveLength(4);
  follower.stop();

  expect(events()).toEqual(['e1: lost', 'etcd on e1: stopped', 'e1: in the cluster', 'etcd on e1: started']);
});

test('the health check of a quiet service runs less often', async () => {
  const counts = { quiet: 0, changing: 0 };
  const follow = (kind: keyof typeof counts) => {
    const read = async () => ({ guest: 'e1', is: 'healthy', message: `run ${++counts[kind]}` }) as const;
    return new HealthFollower('e1', read, () => kind === 'quiet');
  };
  const followers = [follow('quiet'), follow('changing')];

  await expect.poll(() => counts.quiet, { timeout: 20_000 }).toBe(2);
  for (const follower of followers) follower.stop();

  expect(counts.changing).toBeGreaterThanOrEqual(4);
});

describe('faults', () => {
  const instance = { resource: 'etcd', outermost: 'etcd', guest: 'e1', isPromoted: true };
  const request = { lab, id: 'fault', args: ['e1'], options: {}, instance };

  test('stop-cluster stops all units, and clearing it starts them', () => {
    const { inject, clear } = faultsByName['stop-cluster'].buildCommands(request);

    expect(inject.at(-1)).toContain('systemctl stop etcd.service proxy');
    expect(clear?.at(-1)).toContain('systemctl start --no-block etcd.service proxy');
  });

  test.each(['move', 'standby', 'fail-monitor'] as const)('%s is rejected', (name) => {
    expect(() => faultsByName[name].buildCommands(request)).toThrow(InvalidInputError);
    expect(() => faultsByName[name].buildCommands(request)).toThrow(
      'requires Pacemaker, but etcd runs as plain systemd units',
    );
  });
});
