import { rmSync, utimesSync } from 'node:fs';
import { dirname } from 'node:path';
import { describe, expect, test } from 'vitest';
import { createContainerSnapshotter } from '../../src/drivers/hypervisors/container/snapshots.ts';
import { restoreSnapshotCommand } from '../../src/drivers/hypervisors/kvm/restore.ts';
import { saveSnapshotCommand } from '../../src/drivers/hypervisors/kvm/save.ts';
import { createKvmSnapshotter } from '../../src/drivers/hypervisors/kvm/snapshots.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { task } from '../../src/steps/task.ts';
import { createSnapshotHost, getFreezerPath, scriptInterruptions } from './snapshot-host.ts';

// Interrupts the snapshot scripts at every program that they call.

type SnapshotHost = ReturnType<typeof createSnapshotHost>;

const guests = ['frederick', 'molly'];
const parse = (hypervisor: string) => parseLab(`hypervisor: ${hypervisor}\nguests: [frederick, molly]`, 'lab.yaml');
const [vmLab, containerLab] = [parse('kvm'), parse('container')];
const [vms, containers] = [createKvmSnapshotter(vmLab), createContainerSnapshotter(containerLab)];
const diskPaths = vmLab.guests.map(({ disk }) => disk);
const saveVms = task({ title: 'Save', once: true }, async () => [saveSnapshotCommand(vmLab, 'b', guests, diskPaths)]);
const restoreVms = (host: SnapshotHost) =>
  task({ title: 'Restore', once: true }, async () => {
    const now = guests.filter((_, n) => host.readStates()[n] !== 'off');
    return [restoreSnapshotCommand(vmLab, 'b', { now, then: guests, disks: guests.map((name) => `${name}.img`) })];
  });

/** The third domain is not the lab's, and must stay paused. */
const resumed = ['running', 'running', 'paused'];

describe.each([
  {
    kind: 'VM',
    lab: vmLab,
    save: saveVms,
    resume: vms.resume('b'),
    restore: restoreVms,
    data: diskPaths,
    files: ['frederick.img', 'frederick.save', 'molly.img', 'molly.save'],
  },
  {
    kind: 'container',
    lab: containerLab,
    save: containers.save('b'),
    resume: containers.resume('b'),
    restore: () => containers.restore('b'),
    data: [...guests, '@shared'].map((name) => `/guests/${name}/changes/data`),
    files: ['@shared.tar', 'frederick.tar', 'molly.tar'],
  },
])('a $kind snapshot', ({ lab, save, resume, restore, data, files }) => {
  const interruptions = Object.entries(scriptInterruptions);

  test.each(interruptions)('can be finished wherever its save %s', async (_, interruption) => {
    let n = 1;
    for (; ; n++) {
      const host = createSnapshotHost(lab);
      for (const path of data) host.write(path, 'saved');
      if (!(await host.interrupt(save, interruption, n))) break;

      expect((await host.apply(resume)).failed, `call ${n}`).toEqual([]);
      expect(host.readStates(), `call ${n}`).toEqual(resumed);
      if (!host.listSnapshotFiles().includes('b')) expect((await host.apply(save)).failed, `call ${n}`).toEqual([]);

      expect([host.listSnapshotFiles(), host.listSnapshotFiles('b')], `call ${n}`).toEqual([['b'], files]);
    }
    expect(n).toBeGreaterThan(10);
  });

  test.each(interruptions)('can be restored again wherever its restore %s', async (_, interruption) => {
    const host = createSnapshotHost(lab);
    for (const path of data) host.write(path, 'saved');
    await host.apply(save);
    const readData = () => [...new Set(data.map(host.read))];
    let n = 1;
    for (; ; n++) {
      for (const path of data) host.write(path, 'later');
      if (!(await host.interrupt(restore(host), interruption, n))) break;
      // Without the marker, `lab up` would boot the guests.
      if (!host.listSnapshotFiles().includes('.restoring')) expect(readData(), `call ${n}`).toHaveLength(1);

      expect((await host.apply(restore(host))).failed, `call ${n}`).toEqual([]);

      expect([readData(), host.readStates(), host.listSnapshotFiles()], `call ${n}`).toEqual([
        ['saved'],
        resumed,
        ['b'],
      ]);
    }
    expect(n).toBeGreaterThan(10);
  });
});

test('saving containers skips one that is off, and leaves a paused one frozen', async () => {
  const host = createSnapshotHost(containerLab);
  for (const name of [...guests, '@shared']) host.write(`/guests/${name}/changes/data`, 'saved');
  rmSync(dirname(host.root + getFreezerPath('frederick')), { recursive: true });
  host.write(getFreezerPath('molly'), '1\n');

  const { failed } = await host.apply(containers.save('b'));

  expect(failed).toEqual([]);
  expect(host.read(getFreezerPath('molly'))).toBe('1\n');
});

describe('after virsh restore fails during a save', () => {
  async function failSave() {
    const host = createSnapshotHost(vmLab);
    host.write('/no-kvm', '');
    const { steps } = await host.apply(saveVms);
    expect(steps[0]?.failure?.hint).toMatch(/^snapshot b is complete, but the guests are still suspended.*: lab up$/);
    return host;
  }
  const resumeForUp = vms.resume('b', { mayDiscardMemory: true });

  test('the memory survives further failures, and is restored once the cause is gone', async () => {
    const host = await failSave();
    expect((await host.apply(vms.resume('b'))).failed).toHaveLength(1);
    expect((await host.apply(vms.remove('b'))).failed).toEqual([expect.stringContaining('have not been resumed')]);
    rmSync(`${host.root}/no-kvm`);

    expect((await host.apply(resumeForUp)).failed).toEqual([]);

    expect(host.readStates()).toEqual(resumed);
  });

  test.each(['the cause persists', 'a disk has changed'])('lab up boots from disk if %s', async (reason) => {
    const host = await failSave();
    if (reason === 'a disk has changed') {
      rmSync(`${host.root}/no-kvm`);
      utimesSync(`${host.root}/guests/molly.img`, new Date(), new Date(Date.now() + 1000));
    }

    const { steps } = await host.apply(resumeForUp);

    expect(steps[0]?.changes.at(-1)).toMatchObject({ notice: expect.stringContaining('will boot from disk') });
    expect([host.readStates(), host.listSnapshotFiles()]).toEqual([['off', 'off', 'paused'], ['b']]);
  });
});
