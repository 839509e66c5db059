import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { readLab } from '../../src/drivers/read-lab.ts';
import { laptopFiles, systemsOf } from './arm64/images.ts';
import { bootLaptop } from './arm64/laptop.ts';

/*
 * Ada has an ARM laptop, with Debian 13 in a virtual machine and no KVM. She is an ordinary user there. The kernel,
 * Node, lab, the box and the guests are the real ones for arm64. Two things stand for others:
 * - QEMU emulates the processor. Its clock counts instructions, so the test tells nothing about speed.
 * - mmdebstrap does not run in the laptop. It runs on this machine, with lab's arguments and --arch=arm64
 *   (arm64/images.ts), and the laptop unpacks the result.
 * The test needs root on Debian. Its first run builds three systems, and keeps them in the cache (test-arm64-*).
 */

const twoHours = 7_200_000;

/** The token is long, because one slow processor runs both guests. */
const labYaml = 'guests: { molly: {}, frederick: {} }\ncluster: { token: 20000 }\n';

async function installTools(): Promise<void> {
  const { failed } = await execa('which', ['qemu-system-aarch64', 'qemu-aarch64-static'], { reject: false });
  if (!failed) return;
  await execa('apt-get', ['update']);
  await execa('apt-get', ['install', '--yes', '--no-install-recommends', 'qemu-system-arm', 'qemu-user-static']);
}

describe('a laptop with an ARM processor', { timeout: twoHours }, () => {
  let laptop: Awaited<ReturnType<typeof bootLaptop>>;

  /** Runs a script that must succeed, and shows its output at once. @returns its stdout */
  async function done(script: string): Promise<string> {
    const { exitCode, stdout, all } = await laptop.ada(script);
    process.stdout.write(`$ ${script}\n${all}\n`);
    expect(exitCode).toBe(0);
    return stdout;
  }
  const bootIdOf = (guest: string) => done(`lab ssh ${guest} -- cat /proc/sys/kernel/random/boot_id`);

  beforeAll(async () => {
    await installTools();
    const systems = await systemsOf(readLab(`${labYaml}hypervisor: container\n`, 'lab.yaml'));
    laptop = await bootLaptop(await laptopFiles(), systems);
    await laptop.ada('cat > lab.yaml', labYaml);
  }, twoHours);

  afterAll(() => laptop.end());

  it('refuses machines before it makes anything, and names the command for containers', async () => {
    const { exitCode, stderr } = await laptop.ada('lab up');

    expect(stderr).toContain('its processor is aarch64, and guests that are virtual machines need x86_64');
    expect(stderr).toContain('containers run on this processor: lab up --hypervisor container\n');
    expect(exitCode).toBe(1);
    expect(await done('find . -path "*/lab/*"')).toBe('');
  });

  it('makes a cluster of containers', async () => {
    await done('lab up --hypervisor container');

    expect(await done('lab ssh molly -- "dpkg --print-architecture; crm_node --quorum"')).toBe('arm64\n1');
  });

  it('does not give the box the keys of the user', async () => {
    // keyctl(2) with KEYCTL_GET_KEYRING_ID for the keyring of the session.
    const keyring = "perl -e 'print syscall 219, 0, -3, 0'";
    const [outside, inside] = (await done(`${keyring}; echo; lab sandbox ssh -- ${keyring}`)).split('\n');

    expect(Math.min(Number(outside), Number(inside))).toBeGreaterThan(0);
    expect(inside).not.toBe(outside);
  });

  it('really fences a guest', async () => {
    const [molly, frederick] = [await bootIdOf('molly'), await bootIdOf('frederick')];

    expect(await done('lab fence-test --real frederick --yes')).toContain('reboot-frederick: passed');

    expect(await bootIdOf('molly')).toBe(molly);
    expect(await bootIdOf('frederick')).not.toBe(frederick);
  });

  it('destroys the lab', async () => {
    await done('lab destroy --yes');

    expect(await done('find .local/state -name box; ps -e -o comm= | grep -E "corosync|libvirtd" || true')).toBe('');
  });
});
