import { expect, test } from 'vitest';
import { readClusterProblemsOrFailure } from '../../src/drivers/cluster-health.ts';
import type { ClusterView } from '../../src/drivers/clusters/view.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { LabError } from '../../src/model/errors.ts';
import type { HostReader } from '../../src/model/host.ts';

const lab = parseLab('cluster: { stack: none, bootstrap: [mkfs] }', 'lab.yaml');

/** Lists the problems of a service without Pacemaker, given its health checks' failures and its bootstrap record. */
async function readMessages(troubles: readonly string[], readRecord: () => Promise<string>) {
  const readFile = async () => Buffer.from(await readRecord());
  const host = { name: 'molly', readFile } as Partial<HostReader> as HostReader;
  const view = { online: ['molly', 'frederick'], troubles } as Partial<ClusterView> as ClusterView;
  const problems = await readClusterProblemsOrFailure(lab, { host, on: () => host }, { view });
  return problems.map(({ message }) => message);
}

test.for<[string[], string, string[]]>([
  [[], 'begin\ncomplete\n', []],
  [[], 'begin\n', ['cluster.bootstrap has not finished']],
  [['no leader'], 'begin\ncomplete\n', ['no leader']],
])(
  'a service with the failures %j and the bootstrap record %j has the problems %j',
  async ([troubles, record, expected]) => {
    expect(await readMessages(troubles, () => Promise.resolve(record))).toEqual(expected);
  },
);

test('a failed read is reported as a problem', async () => {
  const messages = await readMessages([], () => Promise.reject(new LabError('connection lost')));

  expect(messages).toEqual(['cannot tell whether the cluster is healthy: connection lost']);
});
