import { rmSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { withDom0 } from './dom0.ts';
import {
  directory,
  expectDone,
  expectNothingToDo,
  file,
  hostTree,
  inGuest,
  lab,
  onHost,
  spec,
  told,
  virsh,
} from '../lab.ts';
import { isFullSoak } from '../../soak.ts';

vi.hoisted(() => {
  process.env.LAB_REAL_HYPERVISOR = 'xen';
});

/** Starts a guest that is not lab's. It stays paused, so that it takes no processor time. */
const startMail = `xl create -p /dev/null 'name="mail"' memory=128 'kernel="/boot/vmlinuz"'`;

/** Prints the id of that guest if it exists, and the states of xendomains and libvirtd. */
const stateOfXl = 'xl domid mail; systemctl is-active xendomains libvirtd || true';

// Each test continues where the one before ended. box.test.ts has the details of a lab's life.
describe('a real Xen dom0', () => {
  let untouched: readonly string[];

  beforeAll(async () => {
    expectDone(await lab(['sandbox', 'up', '--file', file]));
    expect(await onHost('cat /proc/xen/capabilities')).toContain('control_d');
  });
  afterAll(async () => {
    await lab(['sandbox', 'destroy', '--file', file]);
    rmSync(directory, { recursive: true, force: true });
  });

  it('lab refuses while xendomains is active, and the guest of xl runs on', async () => {
    await onHost(`systemctl start xendomains && ${startMail}`);
    const before = await onHost(stateOfXl);
    expect(before).toMatch(/^\d+\nactive\ninactive\n$/);

    // dom0-with-xl.test.ts goes through all commands.
    const run = await lab(['up', '--yes', '--file', file, '--host', 'ssh://root@dom0'], withDom0());

    expect(run.stderr).toContain('xendomains is active on dom0, and libvirtd is not');
    expect(await onHost(stateOfXl)).toBe(before);
  });

  it('lab has a reason for that: one virsh stops xendomains', async () => {
    // xendomains would wait five minutes for a paused guest.
    await onHost('xl destroy mail');

    await onHost(`${virsh} list`);

    await expect.poll(() => onHost(stateOfXl), { timeout: 300_000 }).toBe('inactive\nactive\n');
  });

  it('gets guests that pass the fencing test', async () => {
    untouched = await hostTree();

    const run = await lab(['up', '--yes', '--file', file]);

    expectDone(run);
    told('up', run);
    const domains = await onHost('xl list');
    for (const { name } of spec.guests) expect(domains).toContain(name);
    await expectNothingToDo();
  });

  describe.runIf(isFullSoak)('with a cluster', () => {
    it('is quorate without any fencing', async () => {
      expect(await inGuest('molly', 'corosync-quorumtool -s')).toMatch(/Quorate:\s+Yes/);
      expect(await inGuest('molly', "stonith_admin --history '*'")).toMatch(/0 events found/);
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
  });

  it('cuts the power of a guest when a guest asks for it', async () => {
    const victim = isFullSoak ? 'frederick' : 'molly';

    await inGuest('molly', `(sleep 5; fence_xvm -o off -H ${victim} -t 300) > /dev/null 2>&1 &`);

    await expect.poll(() => onHost('xl list'), { timeout: 300_000, interval: 5000 }).not.toContain(victim);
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
