import { describe, expect, test } from 'vitest';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import {
  CheckRun,
  type CoverageGap,
  SharedCheckState,
  type CheckRunOptions,
  type CheckRunEvent,
} from '../../../src/experiment/check/check-run.ts';
import {
  reportClientGaps,
  reportReplicationGaps,
  reportCoverageGaps,
} from '../../../src/experiment/check/coverage-gaps.ts';
import { parseCibResources, promotableXml, unitXml } from '../clusters/cib-fixture.ts';
import type { FaultHistory } from '../../../src/experiment/history/fault-history.ts';
import { type ClusterUnderTest } from '../../../src/experiment/observer/cluster-under-test.ts';
import { judgeRecords, buildRecord } from '../verdict/records.ts';
import type { ExperimentRunner } from '../../../src/experiment/run/experiment.ts';
import { buildPowerLoss, buildClientRun, buildWrites, faultAt } from '../verdict/measured-record.ts';

const primitive = unitXml('db', 'db');
const promotable = promotableXml('db-clone', primitive);

interface Setup {
  readonly resource?: string;
  /** The `cluster` section of lab.yaml. */
  readonly cluster?: string;
  readonly replicaPorts?: readonly number[];
  readonly endpoints?: readonly object[];
  readonly clients?: object;
}

/** Returns the subject of each gap that `report` finds. */
function listGaps(report: typeof reportClientGaps, setup: Setup): readonly string[] {
  const { resource = primitive, cluster = '{}', replicaPorts, endpoints = [], clients } = setup;
  const resources = parseCibResources(resource);
  const gaps: string[] = [];
  const run = {
    tested: {
      context: { lab: parseLab(`guests: [a, b]\nhypervisor: container\ncluster: ${cluster}`, 'lab.yaml') },
      resources,
      running: resources,
      observer: { expectations: [], endpoints },
      initialView: { online: [] },
      getExpectation: () => ({ replicaPorts }),
    },
    options: { clients },
    addGap: (what: string) => void gaps.push(what),
  } as unknown as CheckRun;
  report(
    run,
    resources.map((selected) => ({ resource: selected, primitives: [] })),
  );
  return gaps;
}

describe('replication', () => {
  test('is a gap if lab cannot observe it', () => {
    expect(listGaps(reportReplicationGaps, { resource: promotable })).toEqual(['replication of db-clone']);
  });

  test.each<[string, Setup]>([
    ['the resource is not promotable', {}],
    ['lab sees the replicas’ connections', { resource: promotable, replicaPorts: [5432] }],
    ['lab.yaml defines a health check', { resource: promotable, cluster: '{ health: pg_isready }' }],
    [
      'lab.yaml declares that replicas do not connect',
      { resource: promotable, cluster: '{ expectations: { db-clone: { replicas: unconnected } } }' },
    ],
  ])('is not a gap if %s', (_, setup) => {
    expect(listGaps(reportReplicationGaps, setup)).toEqual([]);
  });
});

describe('the gaps of a service', () => {
  const tcp = [{ resources: ['db'], ports: [53], protocol: 'tcp' }];
  const udp = [{ resources: ['db'], ports: [53], protocol: 'udp' }];

  test.each<[string, Setup, readonly string[]]>([
    ['no port and no clients', {}, ['availability of db']],
    ['a TCP port and no clients', { endpoints: tcp }, ['responses from db', 'data integrity of db']],
    ['a UDP port and no clients', { endpoints: udp }, ['UDP responses from db', 'data integrity of db']],
    ['only a read client', { endpoints: tcp, clients: { read: 'read' } }, ['data integrity of db']],
    ['both clients', { endpoints: tcp, clients: { read: 'read', write: 'write' } }, []],
  ])('with %s', (_, setup, expected) => {
    expect(listGaps(reportClientGaps, setup)).toEqual(expected);
  });
});

describe('the gaps of a run', () => {
  function listRunGaps(hypervisor: string, only?: readonly string[], histories: readonly FaultHistory[] = []) {
    const gaps: CoverageGap[] = [];
    const tested = {
      context: { lab: parseLab(`guests: [a, b]\nhypervisor: ${hypervisor}`, 'lab.yaml') },
      inspection: { fences: true },
      resources: [],
      observer: { expectations: [], endpoints: [] },
    } as unknown as ClusterUnderTest;
    const shared = new SharedCheckState();
    shared.finished.push(...judgeRecords([buildRecord('power', [], { histories })]).outcomes);
    const options = { only, clients: { read: 'read' } } as CheckRunOptions;
    const onEvent = (event: CheckRunEvent) => {
      if (event.event === 'gap') gaps.push(event.gap);
    };
    reportCoverageGaps(
      new CheckRun(tested, {} as ExperimentRunner, options, { onEvent, onProgress() {} }, shared),
      [],
      true,
    );
    return gaps.map(({ what }) => what);
  }

  test('include unsynced data on containers, but not on VMs', () => {
    expect(listRunGaps('container')).toContain('loss of unsynced data');
    expect(listRunGaps('kvm')).not.toContain('loss of unsynced data');
  });

  const uninjected = ['recovery from a hung server', expect.stringMatching(/all nodes, or a second failure/)];

  test('include the failures that no scenario injects', () => {
    expect(listRunGaps('kvm')).toEqual(uninjected);
  });

  test('include the scenarios that --only left out', () => {
    expect(listRunGaps('kvm', ['power', 'risks'])).toEqual([
      expect.stringMatching(/^agents, standby, move, .*unplug, failback, .*disk-errors$/),
    ]);
    expect(listRunGaps('kvm', ['hangs'])).toEqual([expect.stringMatching(/^meta-data, .*port-in-use, promote-demote/)]);
  });

  test.for([
    ['....', ['whether the clients notice an outage']],
    ['.XX.', []],
  ] as const)('include the clients if they never failed during a power loss: %s', ([pattern, expected]) => {
    const history = buildPowerLoss({ clients: buildClientRun(buildWrites(pattern), faultAt), rule: { halts: true } });

    expect(listRunGaps('kvm', undefined, [history])).toEqual([...expected, 'concurrent writers', ...uninjected]);
  });

  test('do not include concurrent writers if the write client printed an instance ID', () => {
    const writes = buildWrites('.XX.').map((write) => ({ ...write, instance: 'a:1' }));
    const history = buildPowerLoss({ clients: buildClientRun(writes, faultAt), rule: { halts: true } });

    expect(listRunGaps('kvm', undefined, [history])).toEqual(uninjected);
  });
});
