import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { lab } from './in-process.ts';
import { labThatIsUp } from './process.ts';

const on = ['--host', 'simulated:world'];

test('a fault does not hit a domain of somebody else that has the name of a guest', async () => {
  const cwd = await labThatIsUp();
  writeFileSync(join(cwd, 'world/dom0/etc/xen/molly'), 'name = "molly"\n');

  for (const words of ['power molly', 'pause molly', 'cut frederick molly']) {
    const { code, stderr } = await lab(['fault', ...words.split(' '), ...on], { cwd });

    expect(code).not.toBe(0);
    expect(stderr).toContain('a domain molly is there already, and lab did not make it');
  }
});

test('lab up ends all faults, and says so', async () => {
  const cwd = await labThatIsUp();
  await lab(['fault', 'pause', 'frederick', ...on], { cwd });
  const plan = await lab(['up', '--dry-run', ...on], { cwd });
  expect(plan.stdout).toMatch(/systemctl stop [^]*# end: pause frederick/);
  const up = await lab(['up', ...on], { cwd });
  expect(up).toMatchObject({ code: 0, stdout: expect.stringContaining('End the faults') });
  expect((await lab(['fault', ...on], { cwd })).stdout).toMatch(/nothing\n$/);
});
