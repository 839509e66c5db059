import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runLab } from './in-process.ts';
import { createTempDirectory } from './process.ts';

test('only lab up objects to a tie-breaker that corosync would ignore or refuse', async () => {
  const cwd = createTempDirectory();
  const lab = (...args: readonly string[]) => runLab([...args, '--host', 'simulated:world'], { cwd });
  const writeLab = (settings: string) =>
    writeFileSync(join(cwd, 'lab.yaml'), `name: ties\nguests: 3\ndisks: {}\ncluster: { ${settings} }\n`);
  writeLab('auto_tie_breaker: true');

  const ignored = await lab('up', '--yes');
  writeLab('auto_tie_breaker: true, last_man_standing: true');
  const refused = await lab('up', '--yes');

  expect(ignored).toMatchObject({ code: 0, stderr: expect.stringContaining('has no effect') as string });
  expect(refused).toMatchObject({ code: 2, stderr: expect.stringMatching(/lab.yaml:4:12: .*wait_for_all/) as string });
  for (const args of [['status'], ['down'], ['destroy', '--yes']])
    expect(await lab(...args)).toMatchObject({ code: 0 });
});
