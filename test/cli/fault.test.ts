import { writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { lab } from './in-process.ts';
import { labThatIsUp, scratch } from './process.ts';

const on = ['--host', 'simulated:world'];

test('a fault begins, is listed, and ends', async () => {
  const cwd = await labThatIsUp();
  const fault = (...args: readonly string[]) => lab(['fault', ...args, ...on], { cwd });
  expect(await fault()).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/ {2}pause <guest> [^]*now:\n {2}nothing\n$/),
  });

  expect(await fault('pause', 'frederick', '--for', '2m')).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(
      /^pause frederick, until \d\d:\d\d:\d\d\nWhat to see: the cluster fences the guest\n$/,
    ),
  });
  expect(await lab(['wait', '--fenced', 'frederick', ...on], { cwd })).toMatchObject({ code: 0 });
  expect((await fault()).stdout).toMatch(/now:\n {2}pause frederick, until \d\d:\d\d:\d\d\n$/);
  expect(await fault('end')).toMatchObject({ code: 0, stdout: expect.stringMatching(/^ended: pause frederick/) });
  expect((await fault()).stdout).toMatch(/nothing\n$/);
}, 60_000);

test.each([
  ['pause fred', 'found "fred", expected a guest of lolcats: molly, frederick'],
  ['pause', "missing required argument 'guest'"],
  ['delay molly long', 'found "long", expected a time: 200ms'],
  ['cut molly frederick --network ring', 'found "ring", expected a network of lolcats: lan'],
  ['cut molly,frederick', 'found all guests of lolcats in the first group'],
  ['panic molly --for 2m', 'found it with panic'],
  ['slow-disk molly vdq --hypervisor kvm', 'found "vdq", expected a disk: quorum, shared'],
  ['slow-disk molly', 'found xen, expected a KVM host'],
  ['power dom0', 'found dom0, which lab did not make'],
  ['nosuch molly', 'too many arguments'],
])('refuses %s', async (line, message) => {
  const run = await lab(['fault', ...line.split(' '), ...on], { cwd: scratch() });
  expect(run).toMatchObject({ code: 2, stderr: expect.stringContaining(message) });
});

test.each([
  ['slow-fencing', 'ipmi', 'expected xvm'],
  ['silent-fencing', 'redfish', 'expected xvm'],
  ['slow-fencing', 'sbd', 'expected xvm'],
  ['device molly slow', 'xvm', 'which lab does not emulate'],
])('%s is refused with the fence device %s, which it would not harm', async (line, device, message) => {
  const cwd = scratch();
  writeFileSync(`${cwd}/lab.yaml`, `guests: {molly: {}, frederick: {}}\nfencing: {device: ${device}}\n`);
  const run = await lab(['fault', ...line.split(' '), ...on], { cwd });
  expect(run).toMatchObject({ code: 2, stderr: expect.stringContaining(message) });
});
