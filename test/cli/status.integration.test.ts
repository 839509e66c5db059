import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runLab } from './in-process.ts';
import { createRunningLabCopy, createTempDirectory } from './process.ts';

const hostArgs = '--host simulated:world';

test('status fails for an unreachable dom0 and reports nothing about the guests', async () => {
  // Nothing listens on loopback port 1.
  const run = await runLab(['status', '--host', 'ssh://127.0.0.1:1'], { cwd: createTempDirectory() });
  expect(run).toMatchObject({ code: 1, stdout: '' });
  expect(run.stderr).toMatch(/^lab: cannot reach dom0: .*Connection refused/m);
});

/** Copies a running simulated lab. `run` runs a command in it, expects success and returns stdout. */
async function createRunningLab() {
  const cwd = await createRunningLabCopy();
  async function run(command: string): Promise<string> {
    const { code, stdout, stderr } = await runLab(command.split(' '), { cwd });
    expect(code, stderr).toBe(0);
    return stdout;
  }
  return { cwd, run };
}

test('status suggests a command that brings an offline node back', async () => {
  const { run } = await createRunningLab();
  await run(`ssh frederick ${hostArgs} -- systemctl stop pacemaker`);

  expect((await run(`status ${hostArgs}`)).trimEnd().split('\n').slice(-2)).toEqual([
    'shared filesystem: /shared (gfs2) mounted on molly',
    `to bring frederick online, run: lab up ${hostArgs}`,
  ]);

  await run(`up ${hostArgs}`);
  expect(await run(`status ${hostArgs}`)).not.toContain('run:');
});

test('status only suggests clearing the fault if an injected fault took the node offline', async () => {
  const { run } = await createRunningLab();
  await run(`fault pause frederick ${hostArgs}`);
  await run(`wait --fenced frederick ${hostArgs}`);

  const status = await run(`status ${hostArgs}`);

  expect(status).toMatch(/frederick .* offline\n/);
  expect(status.match(/run: .*/g)).toEqual([`run: lab fault end ${hostArgs}`]);
});

test('status suggests a command that retries a failed resource', async () => {
  const { cwd, run } = await createRunningLab();
  const path = join(cwd, 'world/state.json');
  const state = JSON.parse(readFileSync(path, 'utf8')) as { running: Record<'molly' | 'frederick', object> };
  for (const guest of ['molly', 'frederick'] as const)
    Object.assign(state.running[guest], { mounts: [], mountFailed: true });
  writeFileSync(path, JSON.stringify(state));
  const cleanup = `ssh molly ${hostArgs} -- crm_resource --cleanup --resource shared-storage`;

  const status = await run(`status ${hostArgs}`);
  expect(status).toContain('shared filesystem: /shared (gfs2) not mounted\n');
  expect(status).toContain(`to retry shared-storage after fixing the cause, run: lab ${cleanup}\n`);

  await run(cleanup);
  expect(await run(`status ${hostArgs}`)).toMatch(/mounted on molly and frederick\n$/);
});
