import { rmSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { withDom0 } from './dom0.ts';
import { directory, expectDone, file, lab, onHost, virsh } from './lab.ts';

vi.hoisted(() => {
  process.env.LAB_REAL_HYPERVISOR = 'xen';
});

/** Starts a guest that is not lab's. It stays paused, so that it takes no processor time. */
const startMail = `xl create -p /dev/null 'name="mail"' memory=128 'kernel="/boot/vmlinuz"'`;

/** Prints the id of that guest if it exists, and the states of xendomains and libvirtd. */
const stateOfXl = 'xl domid mail; systemctl is-active xendomains libvirtd || true';

describe('a real Xen dom0 with a guest of somebody else', () => {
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
    for (const command of ['up --dry-run', 'up --yes']) {
      const run = await lab([...command.split(' '), '--file', file, '--host', 'ssh://root@dom0'], withDom0());
      expect(run.stderr, command).toContain('xendomains is active on dom0, and libvirtd is not');
    }

    expect(await onHost(stateOfXl)).toBe(before);
  });

  it('lab has a reason for that: one virsh stops xendomains', async () => {
    // xendomains would wait five minutes for a paused guest.
    await onHost('xl destroy mail');

    await onHost(`${virsh} list`);

    await expect.poll(() => onHost(stateOfXl), { timeout: 300_000 }).toBe('inactive\nactive\n');
  });
});
