import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { collectDiagnosticFiles } from '../../../src/experiment/observer/logs/logs.ts';
import { withLabContext } from '../../../src/labs/open.ts';
import { places } from '../../../src/places/index.ts';
import { createTempDirectory, createTestEnvironment } from '../../cli/process.ts';

/** Lists the files in a report on `a` and `client`. Both are off, and an unreadable source still has its file. */
async function listReportFiles(settings: string): Promise<readonly string[]> {
  const cwd = createTempDirectory();
  const file = join(cwd, 'lab.yaml');
  writeFileSync(file, `guests: { a: {}, b: {}, client: { cluster: false } }\nstorage: none\n${settings}\n`);
  writeFileSync(join(cwd, 'health.sh'), '#!/bin/sh\n');
  const session = { file, host: `simulated:${cwd}/world`, env: createTestEnvironment(cwd), places };
  const files = await withLabContext(session, (context) => collectDiagnosticFiles(context, ['a', 'client']));
  return [...files.keys()];
}

const logs = ['journal.log', 'a-console.log', 'a-var-log.log', 'client-console.log', 'client-var-log.log'];
const redHat = 'toolstack: xm\nimage: { install: none }\nnetwork: { subnet: 10.20.0.0/24 }';

test.for<[string, string, readonly string[]]>([
  ['Pacemaker', '', ['a-cib.xml']],
  ['cman', `${redHat}\ncluster: { stack: cman }`, ['a-cluster.conf']],
  ['no stack', 'cluster: { stack: none }', []],
  ['a service without a stack', 'cluster: { stack: none, health: health.sh, units: [etcd] }', []],
])('with %s, a report has only that stack’s files, and only for nodes', async ([, settings, stackFiles]) => {
  const files = await listReportFiles(settings);

  expect(files.toSorted()).toEqual([...logs, ...stackFiles].toSorted());
});
