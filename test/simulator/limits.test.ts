import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runLab } from '../cli/in-process.ts';
import { createTempDirectory } from '../cli/process.ts';

function createProject(settings: string) {
  const cwd = createTempDirectory();
  writeFileSync(join(cwd, 'lab.yaml'), `guests: 2\n${settings}\n`);
  writeFileSync(join(cwd, 'fence_mine'), '#!/bin/sh\n', { mode: 0o755 });
  mkdirSync(join(cwd, 'src'));
  return { cwd, up: (...args: readonly string[]) => runLab(['up', '--host', 'simulated:world', ...args], { cwd }) };
}

test.for([
  ['fencing: { device: ipmi }', 'the ipmi fence device'],
  ['fencing: { device: [xvm, sbd] }', 'the sbd fence device'],
  ['fencing: { agent: ./fence_mine }', 'fencing.agent'],
  ['cluster: { health: fence_mine }', 'cluster.health'],
  ['mounts: [{ from: src, to: /src }]', 'mounts'],
] as const)('lab up refuses %s before its first step', async ([settings, name]) => {
  const { cwd, up } = createProject(settings);

  const { code, stdout, stderr } = await up();

  expect(stderr).toContain(`a simulated host does not support ${name}\n`);
  expect({ code, stdout }).toEqual({ code: 2, stdout: '' });
  expect(existsSync(join(cwd, 'world/dom0/guests'))).toBe(false);
});

test('a dry run still previews such a lab', async () => {
  expect(await createProject('fencing: { device: ipmi }').up('--dry-run')).toMatchObject({ code: 0 });
});
