import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { getSandboxPaths } from '../../../src/places/sandbox/host/paths.ts';
import { getLocalMachine } from '../../../src/places/sandbox/machines.ts';
import { createProject } from '../project.ts';

/* A guest whose root disk and data disk are loop devices. Each test continues from the previous one. */

const { directory, path, start, lab, write, inGuest, changedByUp } = createProject();
const loopDevices: string[] = [];

/**
 * Attaches a new loop device, and exposes it in the sandbox as /dev/NAME.
 * A user namespace cannot create device nodes, so the node goes in through the image directory.
 */
async function attachLoopDevice(name: string, size: string): Promise<void> {
  await execa('truncate', ['--size', size, path(name)]);
  const { stdout: device } = await execa('losetup', ['--find', '--show', path(name)]);
  loopDevices.push(device);
  const { images } = getSandboxPaths('devices', getLocalMachine({ XDG_STATE_HOME: path('state') }));
  await execa('cp', ['--archive', device, join(images, name)]);
  await execa('chown', ['--reference', images, join(images, name)]);
  await inGuest('host', `touch /dev/${name} && mount --bind /guests/${name} /dev/${name}`);
}

beforeAll(async () => {
  write(
    'lab.yaml',
    `name: devices
hypervisor: kvm
host: sandbox
cluster: { stack: none }
guests:
  molly: { disk: { device: /dev/molly-root }, disks: { data: { device: /dev/molly-data } } }
`,
  );
  await lab('sandbox', 'up');
  await attachLoopDevice('molly-root', '10G');
  await attachLoopDevice('molly-data', '16M');
});
afterAll(async () => {
  // losetup(8) defers the detach until the guest has closed the device.
  for (const device of loopDevices) await execa('losetup', ['--detach', device]);
  await lab('destroy', '--yes');
  rmSync(directory, { recursive: true });
});

test('lab up rejects a root device with unmanaged data and prints a command to wipe it', async () => {
  await inGuest('host', 'printf precious > /dev/molly-root');

  const { exitCode, all } = await start('up', '--yes');

  expect(exitCode, all).toBe(1);
  expect(all).toContain('/dev/molly-root contains data that was not written by lab');
  expect(await inGuest('host', 'head -c 8 /dev/molly-root')).toBe('precious');
  const [wipe = ''] = /dd if=\/dev\/zero .*/.exec(all) ?? [];
  expect(await inGuest('host', `${wipe} && head -c 8 /dev/molly-root`)).toBe('\0'.repeat(8));
});

test('the guest boots from its root device, and finds its data device untouched', async () => {
  await inGuest('host', 'printf precious > /dev/molly-data');

  await lab('up', '--yes');

  const uuidOnDevice = await inGuest('host', 'blkid -p -o value -s UUID /dev/molly-root');
  expect(await inGuest('molly', 'findmnt -no UUID /')).toBe(uuidOnDevice);
  expect(await inGuest('molly', 'head -c 8 /dev/disk/by-id/virtio-data')).toBe('precious');
  expect(await changedByUp()).toEqual([]);
});

test('lab snapshot save refuses a lab with block devices', async () => {
  const { exitCode, all } = await start('snapshot', 'save', 'clean');

  expect(exitCode, all).toBe(1);
  expect(all).toContain('cannot snapshot block device /dev/molly-');
});

test('the root device keeps its files across lab down and lab up', async () => {
  await inGuest('molly', 'echo kept > /root/note');

  await lab('down');
  await lab('up');

  expect(await inGuest('molly', 'cat /root/note')).toBe('kept');
});
