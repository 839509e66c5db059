import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { buildCliProgram } from '../../src/cli/main.ts';
import { spawnLab } from '../cli/process.ts';
import { createProject, createRunningProject } from './simulated-dom0.ts';

/* Runs every command against a running lab on the simulated RHEL 5 dom0. */

type Case = readonly [line: string, output: string | RegExp];

const working: readonly Case[] = [
  ['up', 'nothing to do'],
  ['up --dry-run --detailed-exitcode', 'nothing to do'],
  ['status', 'cluster: quorate'],
  ['ssh molly -- uname -n', /^molly\n$/],
  ['down', 'Stop molly'],
  ['destroy --yes', "Remove the lab's state directory"],
  ['list', /lolcats|no labs/i],
  ['init --yes --file other.yaml', 'other.yaml'],
  ['wait', /^$/],
  ['fault end', /^$/],
  ['fault panic molly', 'panic molly'],
  ['fence-test', 'molly can fence frederick'],
  ['fence-test --real molly --yes', 'passed'],
  ['fence-test --real molly --off --direct --yes', 'passed'],
  ['fence-test --crash molly --yes', 'passed'],
  ['doctor', /^(?![^]*unknown)[^]*all checks passed/],
  ['doctor --fix', 'all checks passed'],
  ['prune', /image|nothing/i],
  ['disconnect', /^$|connection/],
  ['rewrite world/dom0/etc/xen/molly --name rei', 'name = "rei"'],
  ['schema', '"toolstack"'],
  ['completion bash', 'complete'],
  ['completion words ssh', /^/],
];

const timedFaults = [
  'move web',
  'standby molly',
  'stop-cluster molly',
  'stop-unit molly httpd',
  'fail-monitor web',
  'kill-resource web',
  'power molly',
  'pause molly',
  'cut molly',
  'unplug molly default',
  'loss molly 30%',
  'delay molly 200ms',
  'bandwidth molly 500kbit',
  'slow-disk molly',
  'frozen-disk molly',
  'disk-errors molly',
  'stop-process molly fenced',
  'starve molly',
  'clock molly 3600',
  'silent-fencing',
  'slow-fencing',
  'device molly slow',
];

/** These commands would otherwise create the lab. */
const refusedBeforeBuilding: readonly Case[] = [
  ['check', 'requires Pacemaker'],
  ['fault random', 'requires Pacemaker'],
  ["fault replay 'power molly'", 'requires Pacemaker'],
  ['test', 'lab test depends on them'],
  ['sandbox up', 'is not a sandbox'],
];

const refused: readonly Case[] = [
  ...refusedBeforeBuilding,
  ...timedFaults.map((fault): Case => [`fault ${fault}`, 'requires systemd on dom0']),
  ['wait web', 'requires Pacemaker'],
  ['wait --fenced molly --within 1s', 'requires Pacemaker'],
  ['fence-test --partition', 'not supported with cman'],
  ['fence-test --real molly --off', 'fence_node always reboots'],
  ...['save a', 'restore a --yes', 'delete a', 'list'].map((verb): Case => [`snapshot ${verb}`, 'not supported']),
  ...['down', 'destroy --yes', 'status', 'ssh -- true'].map((verb): Case => [`sandbox ${verb}`, 'is not a sandbox']),
  ['move molly dom0', 'only one host'],
  // A real dom0 supports these. The other files in this directory run their scripts.
  ['fault kill-process molly fenced', 'a simulated host'],
  ['logs', 'a simulated host'],
  ['forward 8080 molly:80', 'a simulated host'],
  ['copy lab.yaml molly:/root', 'a simulated host'],
  ['console molly', 'a simulated host'],
  ['ssh-config', 'simulated guests'],
  ['inventory', 'simulated guests'],
];

function addTestFile(cwd: string): void {
  mkdirSync(join(cwd, 'test'));
  writeFileSync(join(cwd, 'test/a.sh'), '#!/bin/sh\nlab status\n', { mode: 0o755 });
}

const listCommandNames = (parent: Command): readonly string[] =>
  parent.commands.flatMap((command) =>
    command.commands.length === 0
      ? command.name()
      : listCommandNames(command).map((name) => `${command.name()} ${name}`),
  );

test('every command has a case', async () => {
  const lines = [...working, ...refused].map(([line]) => `${line} `).concat('watch ');

  const names = listCommandNames(await buildCliProgram(() => true));

  expect(names.filter((name) => !lines.some((line) => line.startsWith(`${name} `)))).toEqual([]);
});

test.each(working)('lab %s works', async (line, output) => {
  const { lab } = await createRunningProject();

  expect(await lab(line)).toMatchObject({ code: 0, output: expect.stringMatching(output) });
});

test('lab watch runs until it is interrupted, and leaves a report', async () => {
  const { cwd } = await createRunningProject();
  const { child, ended } = spawnLab(['watch', '--host', 'simulated:world'], { cwd });
  for await (const line of createInterface(child.stderr)) if (line.startsWith('Report: ')) break;
  child.stderr.resume();

  child.kill('SIGINT');

  expect(await ended).toMatchObject({ code: 130 });
  expect(existsSync(join(cwd, 'lab-report/watch/report.html'))).toBe(true);
});

test.each(refused)('lab %s refuses with the reason and changes nothing', async (line, reason) => {
  const { lab, cwd, describeMachines } = await createRunningProject();
  addTestFile(cwd);
  const before = describeMachines();

  const { code, output } = await lab(line);

  expect(output).toMatch(reason);
  expect(code).not.toBe(0);
  expect(describeMachines()).toEqual(before);
});

test.each(refusedBeforeBuilding)('lab %s refuses before it builds the lab', async (line, reason) => {
  const { lab, cwd, describeMachines } = await createProject();
  addTestFile(cwd);
  const before = describeMachines();

  expect(await lab(line)).toMatchObject({ code: 2, output: expect.stringMatching(reason) });
  expect(describeMachines()).toEqual(before);
});
