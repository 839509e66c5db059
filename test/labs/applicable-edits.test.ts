import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runLab } from '../cli/in-process.ts';
import { createRunningLabCopy } from '../cli/process.ts';

const host = '--host simulated:world';

/** Edits lab.yaml for a running simulated lab, and returns a function that runs commands on it. */
async function editRunningLab(text: string) {
  const cwd = await createRunningLabCopy();
  writeFileSync(join(cwd, 'lab.yaml'), text);
  return (command: string) => runLab(`${command} ${host}`.split(' '), { cwd });
}

test('a new subnet is refused before any change, the lab stays usable, and the hint applies it', async () => {
  const lab = await editRunningLab('network: { subnet: 10.9.0.0/24 }');

  for (const command of ['up --dry-run', 'up']) {
    const { code, stderr } = await lab(command);
    expect(code).toBe(1);
    expect(stderr).toContain('network.subnet: 192.168.77.0/24 → 10.9.0.0/24 (requires a guest restart)');
    expect(stderr).toContain(`lab down ${host} && lab up ${host}`);
  }
  expect((await lab('status')).stdout).toMatch(/molly +192\.168\.77\.11 .* online/);

  expect(await lab('down')).toMatchObject({ code: 0, stdout: expect.not.stringContaining('login unavailable') });
  expect((await lab('up')).code).toBe(0);
  expect((await lab('status')).stdout).toMatch(/molly +10\.9\.0\.11 .* online/);
});

test.each([
  'image: { size: 20G }',
  'image: { path: /srv/xen/default.img }',
  'disks: { quorum: {}, shared: { size: 20G } }',
])('%s is reported as needing a rebuild on every run', async (text) => {
  const lab = await editRunningLab(text);

  for (const command of ['up --dry-run', 'up', 'up --yes'])
    expect(await lab(command)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`lab destroy ${host} && lab up ${host}`),
    });
});

test('destroying the lab is not suggested if the edited lab.yaml could not run anyway', async () => {
  const lab = await editRunningLab('guests: { molly: { disk: { device: /dev/vg0/typo } }, frederick: {} }');

  const { stderr } = await lab('up');

  expect(stderr).toContain('block device not found on dom0: /dev/vg0/typo');
  expect(stderr).not.toContain('lab destroy');
});

test('the plan starts with the edits and their effects', async () => {
  const lab = await editRunningLab('fencing: { port: 1230 }');

  const { stdout } = await lab('up --dry-run');

  expect(stdout.split('\n\n')[1]).toBe('Edits to lab.yaml\n  fencing.port: 1229 → 1230 (applies in place)');
});
