import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { withLabContext } from '../../../src/labs/open.ts';
import { runChapters } from '../../../src/api/run-chapters.ts';
import { countRoundTrips } from '../../hosts/round-trips.ts';
import { hasHardwareKvm } from '../hardware-kvm.ts';
import {
  directory,
  environment,
  serializeChange,
  expectSuccess,
  expectNothingToDo,
  file,
  readHostChecksum,
  inGuest,
  killDuringBoot,
  killOnOutput,
  lab,
  name,
  onHost,
  spec,
  spawnLab,
  parseSteps,
  logDuration,
} from '../lab.ts';
import { defineFaultTests } from './faults.ts';
import { buildUpChapters } from '../../../src/api/up-chapters.ts';
import { places } from '../../../src/places/index.ts';
import { labUp } from '../../../src/model/hint.ts';

const up = ['up', '--yes', '--file', file];
const { domainFiles } = spec.firstHost;

afterAll(async () => {
  await lab(['sandbox', 'destroy', '--yes', '--file', file]);
  rmSync(directory, { recursive: true, force: true });
});

// molly has a disk with a long name. Both guests mount a copied directory over an existing one.
const code = join(directory, 'code');
mkdirSync(join(code, 'old'), { recursive: true });
writeFileSync(join(code, 'kept'), 'one');
writeFileSync(join(code, 'old/file'), 'old');
const withoutMount = readFileSync(file, 'utf8')
  .replace('molly: {}', 'molly: { disks: { a-name-of-more-than-twenty-letters: 10M } }')
  .concat('setup: { packages: [hello] }\n');
writeFileSync(file, `${withoutMount}mounts: [{ from: code, to: /etc/apt }]\n`);

// One sandbox goes through a lab's lifecycle. Each test continues from the previous one.
describe('a lab in the sandbox', () => {
  let plannedChanges: Map<string, string>;

  it('starts the sandbox', async () => {
    const run = await lab(['sandbox', 'up', '--file', file]);
    expectSuccess(run);
    logDuration('sandbox up', run);
  });

  it('resolves its own hostname without DNS', async () => {
    expect(await onHost('getent -s files hosts "$(uname -n)"')).toMatch(/^127\.0\.1\.1\s+host$/m);
  });

  it('plans the first lab up in a dry run that changes nothing', async () => {
    const before = await readHostChecksum(true);
    const run = await lab([...up, '--dry-run', '--json']);
    expectSuccess(run);
    expect(await readHostChecksum(true)).toBe(before);
    const changes = parseSteps(run).filter(({ verdict }) => verdict === 'change');
    plannedChanges = new Map(changes.map((step) => [step.id, step.changes.map(serializeChange).join('\n')]));
    for (const id of [
      '1.key',
      '4.clone-molly',
      '4.domain-file-frederick',
      '5.disk-molly',
      '6.boot-molly',
      '7.configuration',
    ])
      expect([...plannedChanges.keys()]).toContain(id);
  });

  it('resumes after kill -9 while cloning', async () => {
    const plan = parseSteps(await lab([...up, '--dry-run', '--json']));
    const clone = plan.findIndex(({ id }) => id === '4.clone-molly');
    const before = plan
      .slice(0, clone)
      .reduce((sum, { changes, verdict }) => sum + (verdict === 'change' ? changes.length : 0), 0);
    const run = await lab(up, { LAB_INTERRUPT: `kill-during:${before + 1}` });
    expect(run.signal).toBe('SIGKILL');
    expect(await onHost('ls /guests')).not.toMatch(/^molly\.img$/m);
  });

  it('resumes after kill -9 during the first boot', async () => {
    const run = await killDuringBoot(up, 'molly');
    expect(run.signal).toBe('SIGKILL');
  });

  it('resumes after kill -9 near the end, without its journal', async () => {
    const run = await killOnOutput(up, /changed {2}Boot |Test that \w+ can fence/);
    expect(run.signal).toBe('SIGKILL');
    rmSync(join(directory, 'state/lab', name, 'sandbox.jsonl'));
    const last = await lab(up);
    expectSuccess(last);
    logDuration('resumed up', last);
  });

  it('runs its guests with KVM if the hardware supports it', async () => {
    const info = await onHost('virsh qemu-monitor-command molly --hmp info kvm');

    expect(info).toContain(hasHardwareKvm ? 'kvm support: enabled' : 'kvm support: disabled');
  });

  it('has a read-only copy of a mounted directory, which lab up updates and removes', async () => {
    const files = () => inGuest('molly', 'cd /etc/apt && ! touch new 2> /dev/null && grep -r . | sort');
    expect(await files()).toBe('kept:one\nold/file:old\n');

    writeFileSync(join(code, 'kept'), 'two');
    rmSync(join(code, 'old'), { recursive: true });
    expectSuccess(await lab(up));
    expect(await files()).toBe('kept:two\n');

    writeFileSync(file, withoutMount);
    expectSuccess(await lab(up));
    expect(await inGuest('molly', 'ls /etc/apt')).toContain('apt.conf.d');
  });

  it('changes nothing in a second lab up, and reads each guest in a few round trips', async () => {
    const before = await readHostChecksum(false);
    const run = await expectNothingToDo();
    logDuration('no-op up', run);
    const roundTrips = countRoundTrips();
    await withLabContext({ file, env: environment, places }, async (context) => {
      await runChapters(context, buildUpChapters(context), { command: labUp });
    });
    for (const guest of ['molly', 'frederick']) expect([1, 2, 3, 4]).toContain(roundTrips(guest));
    expect(await readHostChecksum(false)).toBe(before);
  });

  it('wrote the domain config file and the fencing configuration that the dry run showed', async () => {
    // If KVM cannot boot a kernel, the dry run shows a later step rewriting the domain config file.
    const lastWritten = plannedChanges.get('6.kvm-host') ?? plannedChanges.get('4.domain-file-molly');
    expect(lastWritten).toContain((await onHost(`sha256sum < ${domainFiles}/molly`)).slice(0, 64));
    expect(plannedChanges.get('7.configuration')).toContain(
      (await onHost('sha256sum < /etc/fence_virt.conf')).slice(0, 64),
    );
  });

  it('reaches other networks from a guest', async () => {
    // slirp4netns(1) provides this address.
    expect(await inGuest('molly', 'ping -c 1 -W 5 10.0.2.2')).toContain(' 0% packet loss');
  });

  it('exposes the disks by name', async () => {
    expect((await inGuest('molly', 'ls /dev/disk/by-id')).trim().split('\n')).toEqual([
      expect.stringMatching(/^virtio-a-name-of-mor_[0-9a-f]{6}$/),
      'virtio-quorum',
      'virtio-shared',
      'virtio-system',
    ]);
  });

  it('lets scp reach the guests, and copies from guest to guest', async () => {
    const config = join(directory, 'ssh.conf');
    writeFileSync(config, (await lab(['ssh-config', '--file', file])).stdout);
    await execa('scp', ['-F', config, file, 'molly:/root/by-scp']);
    expectSuccess(await lab(['copy', '--file', file, 'molly:/root/by-scp', 'frederick:/root']));
    const all = await lab(['ssh', '--all', '--file', file, '--', 'test -s /root/by-scp && hostname; exit 3']);
    expect(all.stdout.trim().split('\n').sort()).toEqual(['frederick: frederick', 'molly: molly']);
    expect(all.code).toBe(3);
  });

  it('has guests that behave like stock Debian', async () => {
    await inGuest(
      'molly',
      'useradd -m deploy; install -d -o deploy /home/deploy/.ssh; ' +
        'install -o deploy -t /home/deploy/.ssh .ssh/authorized_keys',
    );
    const config = join(directory, 'ssh.conf');
    expect((await execa('ssh', ['-F', config, '-l', 'deploy', 'molly', 'id -un'])).stdout).toBe('deploy');
    expect(await inGuest('molly', 'truncate -s 9M disk; losetup -f --show disk')).toMatch(/^\/dev\/loop\d/);
    expect(await inGuest('molly', 'ls /dev/fuse /dev/net/tun')).toBe('/dev/fuse\n/dev/net/tun\n');
    // lab unpacked the image to add a package.
    expect(await inGuest('molly', 'hello; stat -c %a /usr/bin/su /var/tmp; getcap /bin/ping')).toBe(
      'Hello, world!\n4755\n1777\n/bin/ping cap_net_raw=ep\n',
    );
    expect(await inGuest('molly', 'loginctl list-users')).not.toBe('');
  });

  it('locks out a second run but still reports its status', async () => {
    const first = spawnLab(['fence-test', '--file', file]);
    await new Promise<void>((ready) => first.child.stdout?.once('data', () => ready()));
    // The fence test takes only two seconds.
    first.child.kill('SIGSTOP');
    const second = await lab(up);
    expect(second.code).toBe(4);
    expect(second.stderr).toMatch(/the lab is locked by another run: .*pid \d+, since/);
    const status = await lab(['status', '--json', '--file', file]);
    expect(JSON.parse(status.stdout)).toMatchObject({ lab: name, guests: [{ domain: 'running' }, {}] });
    first.child.kill('SIGCONT');
    expect((await first.ended).code).toBe(0);
  });

  it('asks before recreating a missing disk', async () => {
    await onHost('mv /guests/shared.dsk /guests/lost.dsk');
    const run = await lab(['up', '--file', file]);
    await onHost('mv /guests/lost.dsk /guests/shared.dsk');
    expect(run.code).toBe(2);
    expect(run.stderr).toContain('/guests/shared.dsk');
  });

  it('does not touch a lab of the same name created in another directory', async () => {
    const other = join(directory, 'other');
    mkdirSync(other);
    copyFileSync(file, join(other, 'lab.yaml'));
    const run = await lab(['up', '--yes', '--file', join(other, 'lab.yaml')]);
    expect(run.code).toBe(2);
    expect(run.stderr).toContain(` in ${directory}`);
  });

  describe('after virsh restore fails during lab snapshot save', () => {
    const snapshot = (...args: readonly string[]) => ['snapshot', ...args, '--file', file];

    beforeEach(async () => {
      await inGuest('molly', 'touch /run/in-memory');
      await onHost('chmod -x /usr/bin/qemu-system-x86_64');
      const saved = await lab(snapshot('save', 'b'));
      await onHost('chmod +x /usr/bin/qemu-system-x86_64');
      expect(saved.stderr).toMatch(/snapshot b is complete, but .*lab up[^]*To resume: .*lab snapshot save b/);
    });
    afterEach(async () => {
      await inGuest('molly', 'rm /run/in-memory');
      expectSuccess(await lab(snapshot('delete', 'b')));
    });

    it('lab up resumes the guests', async () => {
      expectSuccess(await lab([...up, '--dry-run', '--only', '6']));
      expectSuccess(await lab(up));
    });

    it('the same command resumes them, even if it is killed again before setting their clocks', async () => {
      expect((await lab(snapshot('save', 'b'), { LAB_INTERRUPT: 'kill-before:2' })).signal).toBe('SIGKILL');
      expectSuccess(await lab(snapshot('save', 'b')));
    });

    it('the snapshot can be restored', async () => {
      expectSuccess(await lab(snapshot('restore', 'b', '--yes')));
    });
  });

  describe('faults', defineFaultTests);

  it('asks before it destroys the lab, and leaves nothing on this machine', async () => {
    const refused = await lab(['destroy', '--file', file]);
    expect(refused.code).toBe(2);
    expect(refused.stderr).toContain(`the sandbox for ${name}, including all its guests`);
    expectSuccess(await lab(['destroy', '--yes', '--file', file]));
    expect(existsSync(join(directory, 'state/lab', name))).toBe(false);
    expect((await lab(['sandbox', 'status', '--file', file])).code).toBe(1);
    const processes = () =>
      readdirSync('/proc')
        .filter((pid) => /^\d+$/.test(pid))
        .map(readCommandLine);
    // slirp4netns exits shortly after the sandbox.
    await vi.waitFor(() => expect(processes().filter((line) => line.includes(directory))).toEqual([]), 30_000);
  });
});

/** Returns a process's command line, or an empty string if it has exited. */
function readCommandLine(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ');
  } catch {
    return '';
  }
}
