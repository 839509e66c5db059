import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { getSandboxPaths } from '../../../src/places/sandbox/host/paths.ts';
import { getLocalMachine } from '../../../src/places/sandbox/machines.ts';
import {
  directory,
  environment,
  expectSuccess,
  expectNothingToDo,
  file,
  inGuest,
  killDuringBoot,
  lab,
  name,
  onHost,
  parseSteps,
  logDuration,
} from '../lab.ts';

/*
 * The default lab on a real Xen dom0. Without KVM the guests are emulated twice and need two idle cores: on one core,
 * pacemakerd keeps killing its daemons because they miss its five-second deadline.
 */

const guests = ['molly', 'frederick'];
writeFileSync(file, `name: ${name}\nhypervisor: xen\nhost: sandbox\nguests: [${guests.join(', ')}]\n`);

/** Lists dom0's domains and interfaces, and the files in the directories that `lab up` writes to. */
const listDom0 = () =>
  onHost(
    'xl list | cut -d" " -f1; ls /sys/class/net /var/lib; ' +
      'find /etc /guests -xdev -type f -printf "%p %s %T@\\n" | sort',
  );
const readDomainId = (guest: string) => onHost(`xl domid ${guest}`);
const readBootId = (guest: string) => inGuest(guest, 'cat /proc/sys/kernel/random/boot_id');

// Each test continues from the state that the previous one left.
describe('a Pacemaker cluster of two Xen guests', () => {
  beforeAll(async () => {
    const run = await lab(['sandbox', 'up']);
    expectSuccess(run);
    logDuration('sandbox up', run);
  });
  afterAll(async () => {
    await lab(['sandbox', 'destroy', '--yes']);
    rmSync(directory, { recursive: true, force: true });
  });

  it('is planned by a dry run that leaves dom0 unchanged', async () => {
    const before = await listDom0();

    const run = await lab(['up', '--dry-run']);

    expectSuccess(run);
    for (const guest of guests) expect(run.stdout).toContain(`xl create /etc/xen/${guest}`);
    expect(run.stdout).toContain('systemctl start pacemaker');
    expect(run.stdout).toContain('mkfs.gfs2');
    expect(await listDom0()).toBe(before);
  });

  it('resumes after kill -9 during the first boot, without cloning or restarting a guest', async () => {
    const killed = await killDuringBoot(['up'], 'molly');
    expect(killed.signal, killed.stdout + killed.stderr.slice(-4000)).toBe('SIGKILL');
    const domainId = await vi.waitFor(() => readDomainId('molly'), { timeout: 300_000, interval: 5000 });

    const resumed = await lab(['up', '--json']);

    expectSuccess(resumed);
    const changed = parseSteps(resumed).filter(({ verdict }) => verdict === 'change');
    expect(changed.map(({ id }) => id.split('.')[0])).toEqual(expect.arrayContaining(['9', '10']));
    expect(parseSteps(resumed).find(({ id }) => id === '4.clone-molly')?.verdict).toBe('met');
    expect(await readDomainId('molly')).toBe(domainId);
  });

  it('shares one GFS2 filesystem between both guests', async () => {
    for (const guest of guests) await inGuest(guest, 'hostname >> /shared/writers && sync /shared/writers');

    for (const guest of guests) {
      const output = await inGuest(guest, 'cat /sys/hypervisor/type; findmnt -no FSTYPE /shared; cat /shared/writers');
      expect(output).toBe('xen\ngfs2\nmolly\nfrederick\n');
    }
  });

  it('is unchanged by a second lab up', async () => {
    await expectNothingToDo();
  });

  it('fences frederick, which reboots and rejoins with the shared data intact', async () => {
    const [survivorBootId, victimBootId] = await Promise.all(guests.map(readBootId));

    const run = await lab(['fence-test', '--real', 'frederick', '--yes']);

    expectSuccess(run);
    expect(await readBootId('molly')).toBe(survivorBootId);
    expect(await readBootId('frederick')).not.toBe(victimBootId);
    expect(await onHost(`journalctl -u lab-fence-${name} -o cat`)).toMatch(/Result of (reboot|off) for frederick/);
    expect(await inGuest('frederick', 'cat /shared/writers')).toBe('molly\nfrederick\n');
  });

  it('is removed by lab destroy, along with its dom0', async () => {
    const sandbox = getSandboxPaths(name, getLocalMachine(environment));
    const pid = readFileSync(sandbox.pid, 'utf8').trim();

    expectSuccess(await lab(['destroy', '--yes']));

    expect(existsSync(sandbox.state)).toBe(false);
    await expect.poll(() => existsSync(`/proc/${pid}/exe`), { timeout: 30_000 }).toBe(false);
  });
});
