import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { labReader } from '../../src/drivers/read-lab.ts';
import type { Readers } from '../../src/model/step.ts';
import { type Box, boxesOf } from '../../src/sandbox/box/paths.ts';
import { fenceBox, powerDirectory, powerSwitched } from '../../src/sandbox/box/power.ts';

/** Starts the power switch of two hosts. */
async function powerSwitch() {
  const state = mkdtempSync(join(tmpdir(), 'lab-power-'));
  const lab = labReader('hypervisor: kvm\nguests: {molly: {}}', 'lab.yaml')({ hosts: 2 });
  const boxes = boxesOf(lab).map((box, n) => ({
    ...box,
    state: join(state, `${n}`),
    pid: join(state, `${n}/pid`),
    power: join(state, 'power'),
    powerPid: join(state, 'power.pid'),
  })) as [Box, Box];
  const [first] = boxes;
  // No process has this id.
  for (const { state, pid } of boxes) {
    mkdirSync(state);
    writeFileSync(pid, '99999999\n');
  }
  const step = powerSwitched({ id: 'power', title: '', on: 'local', after: [] }, boxes);
  const [start] = await step.missing({ host: { readFile: async () => undefined } } as unknown as Readers);
  if (start?.is !== 'command') throw new Error('the switch does not start');
  const [program, ...args] = start.argv;
  await execa(program, args, { stdio: 'ignore' });
  await expect.poll(() => existsSync(join(first.power, 'ask'))).toBe(true);
  onTestFinished(() => {
    process.kill(Number(readFileSync(first.powerPid, 'utf8')), 'SIGTERM');
    rmSync(state, { recursive: true });
  });
  const agent = fenceBox.text.replaceAll(powerDirectory, first.power);
  return {
    power: first.power,
    ask: async (input: string) =>
      (await execa('sh', ['-c', agent], { input, reject: false, timeout: 20_000 })).exitCode,
    running: () => boxes.filter(({ pid }) => existsSync(pid)).map(({ name }) => name),
  };
}

test('a request for an unknown host fails, and no host loses its power', async () => {
  const { ask, running } = await powerSwitch();
  expect(await ask('action=status\nport=host1\n')).toBe(0);
  expect(await ask('action=off\nport=host3\n')).toBe(1);
  expect(await ask('action=off\n')).toBe(1);
  expect(await ask('action=status\nport=host3\n')).toBe(1);
  expect(await ask('action=monitor\n')).toBe(0);
  expect(running()).toEqual(['host1', 'host2']);
  expect(await ask('action=off\nport=host2\n')).toBe(0);
  expect(await ask('action=status\nport=host2\n')).toBe(2);
  expect(running()).toEqual(['host1']);
});

test('a box cannot make the switch write to files of the machine', async () => {
  const { power, ask } = await powerSwitch();
  const outside = join(power, '../outside');
  writeFileSync(outside, 'untouched');
  symlinkSync(outside, join(power, 'link'));
  // These requests come from root in a box, and not from fence_box.
  for (const answer of ['../outside', 'link']) appendFileSync(join(power, 'ask'), `monitor - ${answer}\n`);
  // The switch answers one request after the other.
  expect(await ask('action=monitor\n')).toBe(0);
  expect(readFileSync(outside, 'utf8')).toBe('untouched');
});
