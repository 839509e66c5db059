import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runLab } from './in-process.ts';
import { runLabProcess, createRunningLabCopy } from './process.ts';

const hostArgs = ['--host', 'simulated:world'];

test('waits for the cluster, for resources and for fencing', { timeout: 180_000 }, async () => {
  const cwd = await createRunningLabCopy();
  const wait = (...args: readonly string[]) => runLabProcess(['wait', ...args, ...hostArgs], { cwd });
  const waitBriefly = async (...args: readonly string[]) => {
    const { code, stderr } = await wait(...args, '--within', '5s');
    return [code, stderr.match(/^lab: .*/gm)?.at(-1)];
  };
  expect(await wait()).toMatchObject({ code: 0, stdout: '' });
  expect(await wait('fence-frederick')).toMatchObject({ code: 0, stdout: 'molly\n' });
  expect(await wait('shared-storage-clone')).toMatchObject({ code: 0, stdout: 'frederick\nmolly\n' });
  expect(
    await Promise.all([
      waitBriefly('web'),
      waitBriefly('shared-storage', '--promoted'),
      waitBriefly('fence-frederick', '--not-on', 'molly'),
      waitBriefly('--fenced', 'frederick'),
    ]),
  ).toEqual([
    [
      2,
      expect.stringMatching(/RESOURCE: unknown resource "web"; available resources: dlm, dlm-clone, fence-frederick,/),
    ],
    [1, 'lab: timed out after 5 s: shared-storage is not promoted on any node'],
    [1, 'lab: timed out after 5 s: fence-frederick is still running on molly'],
    [1, 'lab: timed out after 5 s: frederick is still online'],
  ]);

  await runLab(['ssh', 'molly', ...hostArgs, '--', 'stonith_admin', '--reboot', 'frederick'], { cwd });
  expect(await wait('--fenced', 'frederick')).toMatchObject({ code: 0 });
  expect(await waitBriefly()).toEqual([1, 'lab: timed out after 5 s: missing from the cluster: frederick']);
});

test('rejects a missing resource file instead of waiting for the cluster', async () => {
  const cwd = await createRunningLabCopy();
  writeFileSync(join(cwd, 'lab.yaml'), 'cluster: { resources: gone.xml }');

  const { code, stderr } = await runLab(['wait', '--within', '5s', ...hostArgs], { cwd });

  expect(stderr).toMatch(/lab.yaml:1:\d+: cluster.resources: .*gone.xml does not exist/);
  expect(code).toBe(2);
});
