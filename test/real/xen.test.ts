import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { boxPaths } from '../../src/sandbox/box/paths.ts';
import { thisMachine } from '../../src/sandbox/machines.ts';
import { proxyIntoBox } from '../../src/sandbox/box/reach.ts';
import { dom0Address, dom0Key } from '../../src/sandbox/dom0/image.ts';
import {
  directory,
  environment,
  expectDone,
  expectNothingToDo,
  file,
  hostTree,
  inGuest,
  isGiven,
  lab,
  name,
  onHost,
  told,
  virsh,
} from './lab.ts';

vi.hoisted(() => {
  process.env.LAB_REAL_HYPERVISOR = 'xen';
});

/** The environment in which ssh reaches this dom0 as `dom0`, like a Xen host of the user. */
function withDom0(): NodeJS.ProcessEnv {
  const box = boxPaths(name, thisMachine(environment));
  const key = join(box.changes, dom0Key);
  const [config, knownHosts] = [join(directory, 'ssh_config'), join(directory, 'known_hosts')];
  writeFileSync(knownHosts, `dom0 ${readFileSync(`${key}.pub`, 'utf8')}`);
  writeFileSync(
    config,
    'Host dom0\n' +
      `HostName ${dom0Address}\n` +
      'HostKeyAlias dom0\n' +
      `IdentityFile ${key}\n` +
      `UserKnownHostsFile ${knownHosts}\n` +
      `ProxyCommand ${proxyIntoBox(box)}\n`,
  );
  mkdirSync(join(directory, 'bin'), { recursive: true });
  writeFileSync(join(directory, 'bin/ssh'), `#!/bin/sh\nexec /usr/bin/ssh -F ${config} "$@"\n`, { mode: 0o755 });
  return { PATH: `${join(directory, 'bin')}:${process.env.PATH}` };
}

/** Starts a guest that is not lab's. It stays paused, so that it takes no processor time. */
const startMail = `xl create -p /dev/null 'name="mail"' memory=128 'kernel="/boot/vmlinuz"'`;

/** Prints the id of that guest if it exists, and the states of xendomains and libvirtd. */
const stateOfXl = 'xl domid mail; systemctl is-active xendomains libvirtd || true';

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
  });

  it('refuses while xendomains is active, and the guest of xl runs on', async () => {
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

  it('has a reason for that: one virsh stops xendomains', async () => {
    // xendomains would wait five minutes for a paused guest.
    await onHost('xl destroy mail');

    await onHost(`${virsh} list`);

    expect(await onHost(stateOfXl)).toBe('inactive\nactive\n');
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
