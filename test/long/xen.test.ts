import { rmSync } from 'node:fs';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { withDom0 } from '../real/dom0.ts';
import {
  directory,
  expectDone,
  expectNothingToDo,
  file,
  hostTree,
  inGuest,
  isGiven,
  lab,
  onHost,
  told,
  virsh,
} from '../real/lab.ts';

vi.hoisted(() => {
  process.env.LAB_REAL_HYPERVISOR = 'xen';
});

const up = ['up', '--yes', '--file', file];

afterAll(async () => {
  if (isGiven) return;
  await lab(['sandbox', 'destroy', '--file', file]);
  rmSync(directory, { recursive: true, force: true });
});

// The whole life of a lab on a real Xen dom0, in a virtual machine. box.test.ts has the details.
describe.skipIf(isGiven)('a lab on a real Xen dom0', () => {
  let untouched: readonly string[];

  it('builds and boots the dom0', async () => {
    const run = await lab(['sandbox', 'up', '--file', file]);
    expectDone(run);
    told('sandbox up', run);
    expect(await onHost('cat /proc/xen/capabilities')).toContain('control_d');
    untouched = await hostTree();
  });

  it('becomes a quorate cluster without any fencing, and a second lab up changes nothing', async () => {
    const run = await lab(up);
    expectDone(run);
    told('up', run);
    expect(await inGuest('molly', 'corosync-quorumtool -s')).toMatch(/Quorate:\s+Yes/);
    expect(await inGuest('molly', "stonith_admin --history '*'")).toMatch(/0 events found/);
    told('up that changes nothing', await expectNothingToDo());
  });

  it('really fences a guest, and brings it back', async () => {
    const run = await lab(['fence-test', '--file', file, '--real', 'frederick', '--yes']);
    expectDone(run);
    told('fence-test --real', run);
    expect(run.stdout).toContain('frederick was fenced, molly stayed quorate and wrote on');
  });

  it('returns to a snapshot with the cluster quorate', async () => {
    expectDone(await lab(['snapshot', 'save', 'clean', '--file', file]));
    await inGuest('molly', 'echo later > /shared/later && sync');
    const back = await lab(['snapshot', 'restore', 'clean', '--yes', '--file', file]);
    expectDone(back);
    told('snapshot restore', back);
    expect(await inGuest('molly', 'ls /shared; corosync-quorumtool -s')).toMatch(/^(?!later)[^]*Quorate:\s+Yes/);
  });

  it('removes everything that it made from a dom0 that it did not make', async () => {
    expectDone(await lab(['destroy', '--yes', '--file', file, '--host', 'ssh://root@dom0'], withDom0()));
    expect(await onHost(`${virsh} list --all --name`)).not.toMatch(/molly|frederick/);
    const left = await hostTree();
    expect({
      more: left.filter((line) => !untouched.includes(line)),
      less: untouched.filter((line) => !left.includes(line)),
    }).toEqual({ more: [], less: [] });
  });
});
