import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { withContext } from '../../../src/context/context.ts';
import { runChapters } from '../../../src/context/run.ts';
import {
  directory,
  environment,
  essence,
  expectDone,
  expectNothingToDo,
  file,
  hostChecksum,
  hostTree,
  inGuest,
  isGiven,
  killedAt,
  lab,
  name,
  onHost,
  spec,
  start,
  steps,
  told,
  virsh,
} from '../lab.ts';
import { isFullSoak } from '../../soak.ts';
import { eachFaultBeginsAndEnds } from './faults.ts';
import { snapshotsHoldMemoryAndDisks } from './snapshots.ts';

const up = ['up', '--yes', '--file', file];
const { domainFiles } = spec.firstHost;

afterAll(async () => {
  if (isGiven) return;
  await lab(['sandbox', 'destroy', '--yes', '--file', file]);
  rmSync(directory, { recursive: true, force: true });
});

/** The lab has a cluster only in a full soak. In the sample, the journey `machines` has one. */
const withCluster = it.runIf(isFullSoak);

// One box goes through the life of a lab. Each test continues where the one before ended.
describe.skipIf(isGiven)('a lab in the box', () => {
  let shown: Map<string, string>;

  it('starts the box', async () => {
    const run = await lab(['sandbox', 'up', '--file', file]);
    expectDone(run);
    told('sandbox up', run);
  });

  it('shows in a dry run what the first lab up will do, and changes nothing', async () => {
    const before = await hostChecksum(true);
    const run = await lab([...up, '--dry-run', '--json']);
    expectDone(run);
    expect(await hostChecksum(true)).toBe(before);
    const changes = steps(run).filter(({ verdict }) => verdict === 'change');
    shown = new Map(changes.map((step) => [step.id, step.changes.map(essence).join('\n')]));
    for (const id of [
      '1.key',
      '4.clone-molly',
      '4.domain-file-frederick',
      '5.disk-molly',
      '6.boot-molly',
      '7.configuration',
    ])
      expect([...shown.keys()]).toContain(id);
  });

  it('continues after kill -9 in the middle of a clone', async () => {
    const plan = steps(await lab([...up, '--dry-run', '--json']));
    const clone = plan.findIndex(({ id }) => id === '4.clone-molly');
    const before = plan
      .slice(0, clone)
      .reduce((sum, { changes, verdict }) => sum + (verdict === 'change' ? changes.length : 0), 0);
    const run = await lab(up, { LAB_INTERRUPT: `kill-during:${before + 1}` });
    expect(run.signal).toBe('SIGKILL');
    expect(await onHost('ls /guests')).not.toMatch(/^molly\.img$/m);
  });

  it('continues after kill -9 during the first boot', async () => {
    const run = await killedAt(up, /Boot molly: waiting/);
    expect(run.signal).toBe('SIGKILL');
  });

  it('continues after kill -9 near the end, without its journal', async () => {
    const run = await killedAt(
      up,
      isFullSoak ? /changed {2}Start corosync on/ : /changed {2}Boot |Test that \w+ can fence/,
    );
    expect(run.signal).toBe('SIGKILL');
    rmSync(join(directory, 'state/lab', name, 'sandbox.jsonl'));
    const last = await lab(up);
    expectDone(last);
    told('the rest of up', last);
  });

  it('changes nothing in a second lab up, and reads each guest in a few round trips', async () => {
    const before = await hostChecksum(false);
    const run = await expectNothingToDo();
    told('up that changes nothing', run);
    const trips = await withContext({ file, env: environment }, async (context) => {
      await runChapters(context, context.chapters(), { command: 'lab up' });
      return context.hosts.roundTrips();
    });
    for (const guest of ['molly', 'frederick']) expect(trips[guest]).toBeLessThanOrEqual(4);
    expect(await hostChecksum(false)).toBe(before);
  });

  it('wrote the domain file and the fencing configuration that the dry run showed', async () => {
    // If /dev/kvm starts no kernel, the dry run shows that a later step writes the domain file again.
    const lastWritten = shown.get('6.kvm-host') ?? shown.get('4.domain-file-molly');
    expect(lastWritten).toContain((await onHost(`sha256sum < ${domainFiles}/molly`)).slice(0, 64));
    expect(shown.get('7.configuration')).toContain((await onHost('sha256sum < /etc/fence_virt.conf')).slice(0, 64));
  });

  withCluster('is a quorate cluster in which each guest can fence the other', async () => {
    expect(await inGuest('molly', 'corosync-quorumtool -s')).toMatch(/Quorate:\s+Yes/);
    const monitor = await inGuest('molly', 'crm_mon -1');
    expect(monitor).toMatch(/Online: \[ frederick molly \]/);
    expect(monitor).toMatch(/fence-molly.*Started frederick/);
    expect(monitor).toMatch(/fence-frederick.*Started molly/);
    expect(await inGuest('frederick', 'fence_xvm -o list')).toMatch(/^molly .* on$/m);
    expect(await fencings()).toBe(0);
    expect(await inGuest('molly', 'zcat /usr/share/man/man8/crm_mon.8.gz')).toContain('crm_mon');
    expect((await lab(['ssh', 'molly', '--file', file, '--', 'exit 7'])).code).toBe(7);
  });

  it('reaches other networks from a guest', async () => {
    // The address is that of the DNS server that slirp4netns(1) provides.
    expect(await inGuest('molly', 'ping -c 1 -W 5 10.0.2.2')).toContain(' 0% packet loss');
  });

  it.runIf(isFullSoak)('installs a locally built package on all guests, and then only its next version', async () => {
    const before = readFileSync(file, 'utf8');
    writeFileSync(file, `${before}setup: { packages: [hello-lab.deb] }\n`);
    const versions = [
      // lab copies the new lab.yaml to the host.
      ['1.0', ['0.lab']],
      ['2.0', []],
    ] as const;
    for (const [version, other] of versions) {
      await buildPackage(version);
      const run = await lab([...up, '--json']);
      expectDone(run);
      told(`up with hello-lab ${version}`, run);
      const changed = steps(run).filter(({ verdict }) => verdict === 'change');
      expect(changed.map(({ id }) => id).sort()).toEqual([...other, '6.setup-frederick', '6.setup-molly']);
      for (const guest of ['molly', 'frederick'])
        expect(await inGuest(guest, 'dpkg-query -W hello-lab')).toBe(`hello-lab\t${version}\n`);
      await expectNothingToDo();
    }
    // A fence trial refuses a lab that is not as lab.yaml says.
    writeFileSync(file, before);
    expectDone(await lab(up));
  });

  it('lets scp reach the guests, and copies from guest to guest', async () => {
    const config = join(directory, 'ssh.conf');
    writeFileSync(config, (await lab(['ssh-config', '--file', file])).stdout);
    await execa('scp', ['-F', config, file, 'molly:/root/by-scp']);
    expectDone(await lab(['copy', '--file', file, 'molly:/root/by-scp', 'frederick:/root']));
    const all = await lab(['ssh', '--all', '--file', file, '--', 'test -s /root/by-scp && hostname; exit 3']);
    expect(all.stdout.trim().split('\n').sort()).toEqual(['frederick: frederick', 'molly: molly']);
    expect(all.code).toBe(3);
  });

  it('has guests that behave as people know Debian', async () => {
    await inGuest(
      'molly',
      'useradd -m deploy; install -d -o deploy /home/deploy/.ssh; ' +
        'install -o deploy -t /home/deploy/.ssh .ssh/authorized_keys',
    );
    const config = join(directory, 'ssh.conf');
    expect((await execa('ssh', ['-F', config, '-l', 'deploy', 'molly', 'id -un'])).stdout).toBe('deploy');
    expect(await inGuest('molly', 'truncate -s 9M disk; losetup -f --show disk')).toMatch(/^\/dev\/loop\d/);
    expect(await inGuest('molly', 'ls /dev/fuse /dev/net/tun')).toBe('/dev/fuse\n/dev/net/tun\n');
    expect(await inGuest('molly', 'loginctl list-users')).not.toBe('');
  });

  withCluster('has a GFS2 that both guests write', async () => {
    const device = `/dev/${spec.storage?.disk.device}`;
    expect(await inGuest('frederick', 'findmnt -n -t gfs2 -o SOURCE,TARGET')).toMatch(
      new RegExp(`^${device}\\s+/shared\\s*$`),
    );
    expect(await inGuest('molly', `blkid -p -o export ${device}`)).toContain(`LABEL=${name}:shared\n`);
  });

  describe.runIf(isFullSoak)('snapshots', snapshotsHoldMemoryAndDisks);

  const fenced = 'frederick was fenced, molly stayed quorate and wrote on';
  const split = ['--split', fenced] as const;
  const trials = [
    ['--cut-link ring', 'nobody was fenced, and the cluster stayed quorate and wrote on'] as const,
    ...Array.from({ length: 5 }, () => split),
    ['--real frederick', fenced] as const,
    ...['panic', 'pause', 'destroy'].map((by) => [`--crash frederick --by ${by}`, fenced] as const),
  ];

  withCluster.each(trials)(
    'fence-test %s fences whom it should, and the cluster is whole again',
    async (options, says) => {
      const run = await lab(['fence-test', '--yes', '--file', file, ...options.split(' ')]);
      expectDone(run);
      told(`fence-test ${options}`, run);
      expect(run.stdout).toContain(says);
      await expectNothingToDo();
    },
  );

  it('keeps a second run out, and answers status meanwhile', async () => {
    const first = start(['fence-test', '--file', file]);
    await new Promise<void>((ready) => first.child.stdout?.once('data', () => ready()));
    // The fencing test takes only two seconds.
    first.child.kill('SIGSTOP');
    const second = await lab(up);
    expect(second.code).toBe(4);
    expect(second.stderr).toMatch(/another run holds the lab: .*pid \d+, since/);
    const status = await lab(['status', '--json', '--file', file]);
    expect(JSON.parse(status.stdout)).toMatchObject({ lab: name, guests: [{ domain: 'running' }, {}] });
    first.child.kill('SIGCONT');
    expect((await first.ended).code).toBe(0);
  });

  withCluster('adds a guest to the running cluster, and removes it again', async () => {
    const before = readFileSync(file, 'utf8');
    writeFileSync(file, before.replace('  frederick: {}\n', '  frederick: {}\n  kathy: {}\n'));
    const added = await lab(up);
    expectDone(added);
    told('a third guest', added);
    expect(await inGuest('molly', 'crm_mon -1')).toMatch(/Online: \[ frederick kathy molly \]/);
    await expectNothingToDo();
    writeFileSync(file, before);
    const removed = await lab(up);
    expectDone(removed);
    expect(await onHost(`${virsh} list --all --name; ls /guests`)).not.toContain('kathy');
    expect(await inGuest('molly', 'crm_mon -1')).toMatch(/Online: \[ frederick molly \]/);
    await expectNothingToDo();
  });

  withCluster('goes down without any fencing, and comes up again with nothing left behind', async () => {
    const before = await hostTree();
    const down = await lab(['down', '--file', file]);
    expectDone(down);
    told('down', down);
    expect(await onHost(`${virsh} list --name`)).not.toMatch(/molly|frederick/);
    const again = await lab(up);
    expectDone(again);
    told('up after down', again);
    expect(await fencings()).toBe(0);
    expect(await hostTree()).toEqual(before);
  });

  it('asks before it makes a new disk in place of a lost one', async () => {
    await onHost('mv /guests/shared.dsk /guests/lost.dsk');
    const run = await lab(['up', '--file', file]);
    await onHost('mv /guests/lost.dsk /guests/shared.dsk');
    expect(run.code).toBe(2);
    expect(run.stderr).toContain('/guests/shared.dsk');
  });

  it('does not touch a lab with the same name that was made in another directory', async () => {
    const other = join(directory, 'other');
    mkdirSync(other);
    copyFileSync(file, join(other, 'lab.yaml'));
    const run = await lab(['up', '--yes', '--file', join(other, 'lab.yaml')]);
    expect(run.code).toBe(2);
    expect(run.stderr).toContain(` in ${directory}`);
  });

  describe('faults', eachFaultBeginsAndEnds);

  it('asks before it destroys the lab, and leaves nothing on this machine', async () => {
    const refused = await lab(['destroy', '--file', file]);
    expect(refused.code).toBe(2);
    expect(refused.stderr).toContain(`the sandbox of ${name}, with all its guests`);
    expectDone(await lab(['destroy', '--yes', '--file', file]));
    expect(existsSync(join(directory, 'state/lab', name))).toBe(false);
    expect((await lab(['sandbox', 'status', '--file', file])).code).toBe(1);
    const processes = () =>
      readdirSync('/proc')
        .filter((pid) => /^\d+$/.test(pid))
        .map(commandOf);
    // slirp4netns ends a moment after the box.
    await vi.waitFor(() => expect(processes().filter((line) => line.includes(directory))).toEqual([]), 30_000);
  });
});

/** How many fencings the cluster remembers since it started. */
async function fencings(): Promise<number> {
  const history = await inGuest('frederick', "stonith_admin --history '*'");
  return Number(/(\d+) events? found/.exec(history)?.[1]);
}

/** The command line of a process. Empty if the process has ended. */
function commandOf(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ');
  } catch {
    return '';
  }
}

/** Builds a Debian package without files, beside lab.yaml. */
async function buildPackage(version: string): Promise<void> {
  const root = join(directory, 'hello-lab');
  const control =
    'Package: hello-lab\n' +
    `Version: ${version}\n` +
    'Architecture: all\n' +
    'Maintainer: lab <lab@example.org>\n' +
    'Description: for a test\n';
  mkdirSync(join(root, 'DEBIAN'), { recursive: true });
  writeFileSync(join(root, 'DEBIAN/control'), control);
  await execa('dpkg-deb', ['--root-owner-group', '--build', root, join(directory, 'hello-lab.deb')]);
}
