import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect } from 'vitest';
import { getLocalMachine } from '../../../src/places/sandbox/machines.ts';
import { quoteArgv } from '../../../src/model/quote.ts';
import { ensureImages, type labKinds } from '../images.ts';
import { bootMachine } from '../machine.ts';
import bootSvmVm from './boot-svm-vm.sh';

const vmPackages = 'linux-image-amd64 tiny-initramfs udev dbus-user-session apparmor openssh-server qemu-system-x86';
const labPackages = 'mmdebstrap e2fsprogs slirp4netns iproute2 procps netbase uidmap';

/** Returns a command's output, and fails the test unless it exits with 0. */
export async function expectSuccess(command: PromiseLike<{ exitCode?: number; all: string }>): Promise<string> {
  const { exitCode, all } = await command;
  expect(exitCode, all.slice(-4000)).toBe(0);
  return all;
}

/**
 * Boots a Debian 13 VM with Debian's own kernel for the tests in a file. It has no access to the network, so ada gets
 * the images for one kind of lab.
 * @param imagesForRoot - whether root gets them too
 * @returns a function that runs a script in the VM. Each call is a new login, through PAM and logind
 */
export function useDebianVm(kind: keyof typeof labKinds, { imagesForRoot = false } = {}) {
  let machine: Awaited<ReturnType<typeof bootMachine>>;
  beforeAll(async () => {
    machine = await bootMachine('trixie');
    const install = 'DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends';
    await expectSuccess(machine.root(`apt-get update && ${install} ${vmPackages} ${labPackages}`));
    const images = await ensureImages(kind);
    await machine.giveImages(images);
    if (imagesForRoot) {
      await expectSuccess(machine.root('mkdir -p /root/.cache/lab'));
      const cache = join('/proc', machine.systemd, 'root/root/.cache/lab');
      await execa('cp', ['--archive', ...images, cache], { cwd: getLocalMachine().cache });
    }
    await expectSuccess(machine.root(bootSvmVm));
  });
  // eslint-disable-next-line @typescript-eslint/no-unnecessary-condition -- It is undefined if beforeAll failed.
  afterAll(() => machine?.end());
  return (user: 'root' | 'ada', script: string) => machine.root(quoteArgv(['ssh', `${user}@vm`, script]));
}
