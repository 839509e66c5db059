import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parseInterruptions } from '../../../../src/drivers/clusters/pacemaker/resource-file/effects.ts';
import { runLab } from '../../../cli/in-process.ts';
import { createTempDirectory } from '../../../cli/process.ts';

test('stops, restarts and moves are read from the transition summary', () => {
  const output = `Transition Summary:
  * Restart    vip      (           anna )  due to resource definition change
  * Move       web      (  anna -> berta )
  * Stop       db:1     ( Promoted berta )  due to node availability
  * Stop       old      (          berta )  due to node availability
  * Start      new      (           anna )`;

  expect(parseInterruptions(output, ['old'])).toEqual({
    stops: ['db on berta'],
    restarts: ['vip on anna', 'web on berta'],
  });
});

test('the plan names a removed resource, and gives no guarantee while the cluster is down', async () => {
  const cwd = createTempDirectory();
  const run = async (...args: readonly string[]) =>
    (await runLab([...args, '--host', `simulated:${cwd}/host`], { cwd })).stdout;
  const vip = '<primitive id="vip" class="ocf" provider="heartbeat" type="Dummy"/>';
  writeFileSync(join(cwd, 'lab.yaml'), 'guests: [db1, db2]\ncluster: { resources: own }\n');
  writeFileSync(join(cwd, 'own'), `<configuration><resources>${vip}</resources></configuration>`);
  expect(await run('up', '--dry-run')).not.toContain('may stop or remove');
  await run('up', '--yes');
  writeFileSync(join(cwd, 'own'), '<configuration/>');

  const running = await run('up', '--dry-run');
  await run('down');
  const stopped = await run('up', '--dry-run');

  expect(running).toMatch(/removed +resource vip\n/);
  expect(stopped).toContain('any edits to own may stop or remove resources');
  expect(running + stopped).not.toMatch(/No data will be lost|Nothing will be/);
});
