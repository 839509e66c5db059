import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { directory as parent, environment } from '../lab.ts';
import { createProject } from '../project.ts';
import { runScriptTrimmed } from '../shell.ts';

/*
 * The tests share one lab: examples/quorum-device, plus a local package, a file and two setup commands.
 * Each test leaves the lab healthy.
 */

const conf = '/etc/corosync/corosync.conf';
const network = '/etc/systemd/network/10-cluster-lab.network';
const userHostsEntry = '192.168.77.50 intranet';
const commands = [`echo ${userHostsEntry} >> /etc/hosts`, 'pidof corosync > /root/corosync-at-setup || true'];
/** The directory belongs to a service's own user, as /etc/kea does. */
const serviceFile = '/var/cache/apt/archives/partial/device.conf';
const setup = { packages: ['foo.deb'], files: [{ from: 'device.conf', to: serviceFile }], run: commands };
const extraSetup = `setup: ${JSON.stringify(setup)}\n`;

describe('the lifecycle of a lab', () => {
  const directory = join(parent, 'one-life');
  const file = join(directory, 'lab.yaml');
  const start = (args: readonly string[], env = {}) =>
    execa(resolve('lab'), args, {
      cwd: directory,
      env: { ...environment, ...env },
      reject: false,
      stdin: 'ignore',
      all: true,
    });
  /** Runs lab, checks its exit code and returns its output. */
  async function expectExit(code: number, ...args: readonly string[]) {
    const { exitCode, all } = await start(args);
    expect(exitCode, all.slice(-4000)).toBe(code);
    return all;
  }
  const lab = (...args: readonly string[]) => expectExit(0, ...args);
  const inGuest = (guest: string, script: string) => runScriptTrimmed({ file, env: environment }, guest, script);
  const onHost = (script: string) => inGuest('host', script);

  async function expectThreeVotes() {
    for (const node of ['molly', 'frederick'])
      await expect
        .poll(() => inGuest(node, 'corosync-quorumtool -s'), { timeout: 120_000, interval: 500 })
        .toMatch(/Total votes: +3\n[^]*Flags: +Quorate Qdevice/);
  }

  let firstUp = '';
  beforeAll(async () => {
    cpSync('examples/quorum-device', directory, { recursive: true });
    await execa('dpkg-deb', ['--root-owner-group', '--build', 'test/real/containers/foo', join(directory, 'foo.deb')]);
    writeFileSync(file, `${readFileSync(file, 'utf8')}hypervisor: container\nhost: sandbox\n${extraSetup}`);
  });
  afterAll(async () => {
    await lab('sandbox', 'destroy', '--yes');
  });

  it('setup runs before the cluster starts, so the quorum device votes after the first lab up', async () => {
    firstUp = await lab('up', '--debug');

    await expectThreeVotes();
    expect(await inGuest('molly', 'cat /root/corosync-at-setup')).toBe('');
  });

  it('each guest has the local package', async () => {
    expect(await inGuest('judge', 'dpkg-query --show foo')).toBe('foo\t2.0');
  });

  it("a file is copied into a service's directory, which keeps its owner", async () => {
    expect(await inGuest('judge', `stat -c %U $(dirname ${serviceFile}) ${serviceFile}`)).toBe('_apt\nroot');
  });

  it('the output contains no keys', async () => {
    const key = await inGuest('molly', 'sed -n 4p /etc/ssh/cluster-lab_key');

    expect(key).toHaveLength(70);
    expect(firstUp.includes(key)).toBe(false);
  });

  it("a guest's CPU and memory limits are enforced, or lab reports that they cannot be", async () => {
    expect(await inGuest('judge', 'nproc')).toBe('1');
    expect(Number(await inGuest('judge', 'df -m --output=size /dev/shm | tail -n 1'))).toBeLessThanOrEqual(256);

    const allocate = (mebibytes: number) => `perl -e '$x = "a"; $x x= ${mebibytes} * 2**20; print "held "'`;
    const output = await inGuest('judge', `${allocate(100)}; ${allocate(700)}; true`);

    expect(output).toBe(firstUp.includes('cannot limit container memory') ? 'held held ' : 'held ');
    await expectThreeVotes();
  });

  it("lab up restores a running node's deleted keys and corosync.conf", async () => {
    const deletedFiles = `${conf} /etc/corosync/authkey /etc/cluster/fence_xvm.key`;
    await inGuest('frederick', `systemctl stop pacemaker corosync corosync-qdevice && rm ${deletedFiles}`);

    await lab('up');

    expect(await inGuest('frederick', `sha256sum ${deletedFiles}`)).toBe(
      await inGuest('molly', `sha256sum ${deletedFiles}`),
    );
    await expectThreeVotes();
  });

  describe('after managed files are edited and the token in lab.yaml is changed', () => {
    const userKey = 'ssh-ed25519 AAAA somebody';

    it('lab up suggests how to proceed', async () => {
      await inGuest('molly', `echo ${userKey} >> /root/.ssh/authorized_keys; echo molly.example.org > /etc/hostname`);
      // In a container, the new directory hides the image's, and deleting an image file leaves a whiteout.
      await inGuest('frederick', `rm -r ${network} /etc/hostname /etc/ssh/ssh_config.d; mkdir /etc/ssh/ssh_config.d`);
      await onHost('mkdir /srv/of-the-host');
      await inGuest('molly', 'rm -r /etc/cluster; ln -s /srv/of-the-host /etc/cluster');
      writeFileSync(file, `${readFileSync(file, 'utf8')}cluster: { token: 31000 }\n`);

      expect(await expectExit(1, 'up')).toContain('lab down && lab up');
      await inGuest('judge', 'rm /root/.ssh/authorized_keys');
      await lab('down');
    });

    it("a guest's symlink does not resolve on the host, and the hint removes it", async () => {
      const [, hint = ''] = /run this on the host: (.*)/.exec(await expectExit(1, 'up', '--yes')) ?? [];

      await onHost(hint);

      expect(hint).toContain('/etc/cluster');
      expect(await onHost('ls -A /srv/of-the-host')).toBe('');
    });

    it('a manual edit is shown and is not overwritten without approval', async () => {
      const refused = await expectExit(1, 'up');

      expect(refused).toContain('-molly.example.org');
      expect(refused).toContain('molly:/etc/hostname was edited manually');
      expect(refused).not.toContain('frederick:/etc/hostname');
    });

    it('a run killed while writing the files can be resumed', async () => {
      expect((await start(['up', '--yes'], { LAB_INTERRUPT: 'kill-during:4' })).signal).toBe('SIGKILL');

      await lab('up', '--yes');
    });

    it('the edit is backed up and the deleted files are restored', async () => {
      expect(await inGuest('molly', 'cat /etc/hostname /etc/hostname.by-hand-*')).toBe('molly\nmolly.example.org');
      await inGuest('frederick', `ls ${network} /etc/hostname /etc/ssh/ssh_config.d/cluster-lab.conf`);
      await inGuest('judge', 'ls /root/.ssh/authorized_keys');
    });

    it('user-added lines are preserved, including the quorum device', async () => {
      const lines = await inGuest('molly', 'cat /etc/hosts /root/.ssh/authorized_keys');

      expect(lines.split('\n')).toEqual(expect.arrayContaining([userHostsEntry, userKey]));
      expect(await inGuest('frederick', 'corosync-cmapctl -g totem.token')).toContain('= 31000');
      await expectThreeVotes();
    });
  });

  it('another lab up has nothing to do', async () => {
    expect(await lab('up')).toContain('nothing to do');
  });

  it('lab destroy leaves no files or cgroups behind', async () => {
    const state = join(environment.XDG_STATE_HOME ?? '', 'lab');
    const pid = readFileSync(join(state, 'qdevice/box/pid'), 'utf8').trim();

    await lab('destroy', '--yes');

    expect(readdirSync(state)).not.toContain('qdevice');
    expect((await execa('find', ['/sys/fs/cgroup', '-name', `lab-${pid}`], { reject: false })).stdout).toBe('');
  });
});

describe('a lab with real software and a pcs script', () => {
  const { directory, start, lab, inGuest, write, changedByUp } = createProject();
  const writeLab = (packages: string, memory = '512M') =>
    write(
      'lab.yaml',
      `name: software
hypervisor: container
guests: { node1: { memory: 1G }, node2: { memory: ${memory} } }
cluster: { resources: resources.sh }
setup:
  packages: [${packages}]
  files: [{ from: app.conf, to: /etc/app.d/ }]
  run: ['sed -i s/@NAME@/$(uname -n)/ /etc/app.d/app.conf']
`,
    );
  const readPcsdState = () => inGuest('node1', 'systemctl is-enabled pcsd; systemctl is-active pcsd; true');
  const oomMessage = 'the kernel killed a process on node2 for lack of memory; raise guests.node2.memory';

  let firstUp = '';
  beforeAll(async () => {
    writeLab('drbd-utils');
    write('app.conf', 'name=@NAME@\n');
    write('resources.sh', 'pcs resource create app ocf:pacemaker:Dummy\n');
    firstUp = await lab('up');
  });
  afterAll(async () => {
    await lab('sandbox', 'destroy', '--yes');
    rmSync(directory, { recursive: true });
  });

  it('the package layer contains drbd-utils, which ships /var/lock', async () => {
    expect(firstUp).toContain('package layer (drbd-utils');
    expect(await inGuest('node1', 'command -v drbdadm; dpkg --audit')).toBe('/usr/sbin/drbdadm');
  });

  it('a template is filled in once, and again when it changes', async () => {
    expect(await changedByUp()).toEqual([]);
    write('app.conf', 'host=@NAME@\n');

    await lab('up');

    expect(await inGuest('node2', 'cat /etc/app.d/*')).toBe('host=node2');
  });

  it('an OOM kill is reported until a clean shutdown, even after a power cut', async ({ skip }) => {
    skip(firstUp.includes('cannot limit container memory'));
    expect(await lab('status')).not.toContain('memory');

    await inGuest('node2', '! tail /dev/zero');
    await lab('sandbox', 'ssh', '--', 'virsh destroy node2');
    await lab('up');

    expect(await lab('status')).toContain(oomMessage);
    expect((await start('doctor')).all).toContain('out-of-memory');
    await lab('down');
    await lab('up');
    expect(await lab('status')).not.toContain('memory');
  });

  it('an aborted lab check reports an OOM kill', async ({ skip }) => {
    skip(firstUp.includes('cannot limit container memory'));
    write('read', '#!/bin/sh\nexit 1\n', 0o755);
    await inGuest('node2', '! tail /dev/zero');

    const { exitCode, all } = await start('check', '--only', 'standby', '--jobs', '1', '--read', './read');

    expect(exitCode, all).toBe(2);
    expect(all.replaceAll(/\s+/g, ' ')).toContain(oomMessage);
  });

  it('raising the memory of a guest that has lost power clears the report', async ({ skip }) => {
    skip(firstUp.includes('cannot limit container memory'));
    await inGuest('node2', '! tail /dev/zero');
    await lab('sandbox', 'ssh', '--', 'virsh destroy node2');
    writeLab('drbd-utils', '1G');

    await lab('down');
    await lab('up');

    expect(await lab('status')).not.toContain('memory');
  });

  it('pcsd runs only once the user lists pcs', async () => {
    expect(await readPcsdState()).toBe('disabled\ninactive');
    writeLab('drbd-utils, pcs', '1G');

    await lab('up');

    expect(await readPcsdState()).toBe('enabled\nactive');
  });
});
