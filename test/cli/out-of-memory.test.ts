import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { hasContainerOomKill } from '../../src/drivers/hypervisors/container/boot-report.ts';
import type { HostReader } from '../../src/model/host.ts';
import { runLab } from './in-process.ts';
import { createRunningLabCopy } from './process.ts';

const host = ['--host', 'simulated:world'];
const message = 'the kernel killed a process on molly for lack of memory';

test.each([
  ['status', 0],
  ['status', 2],
  ['doctor', 0],
  ['doctor', 2],
  ['up', 0],
  ['up', 2],
])('lab %s names the key to raise only after an OOM kill (%i kills)', async (command, kills) => {
  const cwd = await createRunningLabCopy();
  writeFileSync(join(cwd, 'lab.yaml'), 'guests: {molly: {}, frederick: {}}\nsetup: {run: [exit 1]}\n');
  if (kills > 0) await runLab(['ssh', 'molly', ...host, '--', 'sed', '-i', `s/0/${kills}/`, '/proc/vmstat'], { cwd });

  const { stdout, stderr } = await runLab([command, ...host], { cwd });

  const output = (stdout + stderr).replaceAll(/\s+/g, ' ');
  expect([output.includes(message), output.includes('raise guests.molly.memory')], output).toEqual([
    kills > 0,
    kills > 0,
  ]);
  expect(output).not.toContain('guests.frederick.memory');
});

const v1 = '/run/cgroups-v1/memory/molly/memory.oom_control';
const v2 = '/sys/fs/cgroup/system.slice/system-container.slice/container@molly.service/memory.events';

test.each<[Record<string, string>, boolean | undefined]>([
  [{ [v1]: 'oom_kill_disable 0\nunder_oom 0\noom_kill 0\n' }, false],
  [{ [v1]: 'oom_kill_disable 0\nunder_oom 0\noom_kill 10\n' }, true],
  [{ [v2]: 'max 40\noom 1\noom_kill 0\noom_group_kill 0\n' }, false],
  [{ [v2]: 'max 40\noom 1\noom_kill 1\noom_group_kill 0\n' }, true],
  [{ [v2]: 'oom_kill 0\n', '/run/cluster-lab/molly.oom': 'from an earlier boot' }, true],
  [{ '/proc/vmstat': 'oom_kill 5\n' }, undefined],
])("a container's OOM kills are read from its host: %j", async (files, expected) => {
  const read = (path: string) => Promise.resolve(files[path] && Buffer.from(files[path]));

  const result = await hasContainerOomKill({ readFile: read, stat: read } as unknown as HostReader, { name: 'molly' });

  expect(result).toBe(expected);
});
