import { dirname, join } from 'node:path';
import { guestKeepaliveSettings } from '../../../hosts/ssh.ts';
import type { Guest, Lab } from '../../../config/lab.ts';
import { assertDefined } from '../../../util/assert-defined.ts';
import { command, placeholderChange, file, decodeText, wait } from '../../../model/change.ts';
import { NotReadyError } from '../../../model/errors.ts';
import type { HostReader } from '../../../model/host.ts';
import type { Task } from '../../../model/step.ts';
import type { RecipeBuilder } from '../../../steps/chapter.ts';
import { ensureFilesOnGuestDisk, createImageGuestDisk } from '../../../steps/guest-disk.ts';
import type { GuestFileSpec } from '../../../steps/guest-files.ts';
import { ensureSshKeyPair } from '../../../steps/keys.ts';
import { createKvmProbe } from '../../../facts/kvm-support.ts';
import { assertNoUnfinishedRestore } from '../../../facts/unfinished-restore.ts';
import { task } from '../../../steps/task.ts';
import { type SandboxPaths, getSandboxPaths } from '../host/paths.ts';
import { buildSandboxSshProxy } from '../host/channel.ts';
import { hasHostBooted, readSandboxInitPid } from '../host/start.ts';
import { renderDom0DomainXml } from './domain.ts';
import { quoteSshPath } from '../../../model/quote.ts';
import { dom0Address, dom0SshKeyPath, dom0KnownHostsPath } from './image.ts';
import { advise, labCommand } from '../../../model/hint.ts';

/** Builds a virsh command. `-k 0` disables keepalives, because a busy libvirtd can take over 30 s to respond. */
const sandboxVirshArgv = (...args: readonly string[]) => ['virsh', '-k', '0', '-c', 'qemu:///system', ...args] as const;

/**
 * Returns whether dom0 is powered off.
 * @throws RefusedError if it is off and its disk is only partially restored
 */
async function isDom0Off(host: HostReader, outerLab: Lab): Promise<boolean> {
  if ((await host.read(sandboxVirshArgv('domstate', 'dom0'))).stdout.trim() === 'running') return false;
  await assertNoUnfinishedRestore(host, outerLab);
  return true;
}

/** Describes a step's change in advance, because a dry run cannot inspect a sandbox that is not running yet. */
const withExpectedChange = (work: Task, description: string): Task => ({
  ...work,
  expectedChanges: [placeholderChange(description)],
});

function ensureDom0Booted(lab: Lab, outerLab: Lab, guest: Guest): Task {
  const consoleLog = `${outerLab.firstHost.consoles}/guest-dom0.log`;
  const probeKvm = createKvmProbe(outerLab.machine);
  const readConsoleTail = async (host: HostReader, count: number) => {
    const { stdout } = await host.read(['tail', '-n', String(4 * count), consoleLog]);
    // Xen ends each line with two line breaks.
    const lines = stdout.split(/[\r\n]+/).filter((line) => line.trim() !== '');
    return lines.slice(-count);
  };
  return {
    title: 'Boot dom0',
    expectedChanges: [placeholderChange('start the dom0 VM with virsh create')],
    provides: 'dom0',
    waitPolicy: {
      timeoutMs: 300_000,
      // Retry once if dom0 crashes during boot.
      maxRetries: 1,
      mustKeepRunning: true,
      hint: `see the console log: ${getSandboxPaths(lab.name, outerLab.machine).changes}${consoleLog}`,
      state: async ({ host }) => (await readConsoleTail(host, 1))[0]?.trim().slice(0, 80) ?? '',
      diagnose: async ({ host }) => ['last lines of console output:', ...(await readConsoleTail(host, 15))],
    },
    async plan(readers) {
      if (await isDom0Off(readers.host, outerLab)) {
        const noKvm = await probeKvm(readers, join(dirname(guest.disk), 'vmlinuz'));
        const input = renderDom0DomainXml(outerLab, guest, consoleLog, noKvm === undefined);
        const notice = noKvm?.isProbeFailure && `using QEMU emulation for dom0 because ${noKvm.why}`;
        return [...(noKvm?.cacheChanges ?? []), command(sandboxVirshArgv('create', '/dev/stdin'), { input, notice })];
      }
      return (await hasHostBooted(readers, 'dom0')) ? [] : [wait('dom0 has not booted', 'wait for dom0 to boot')];
    },
  };
}

/**
 * Adds the steps that boot Xen and dom0 on the sandbox host.
 * @param lab - the lab whose host is dom0
 * @param outerLab - the lab that runs on the sandbox host, with dom0 as its only guest
 */
export function addDom0BootSteps({ on }: RecipeBuilder, lab: Lab, outerLab: Lab): void {
  const sandboxHost = on(outerLab.firstHost.name);
  const guest = assertDefined(outerLab.guests[0], 'the dom0 guest');

  const keyPair = ensureSshKeyPair('Generate the SSH key for dom0', {
    path: dom0SshKeyPath,
    comment: 'dom0',
    type: 'ed25519',
  });
  const key = sandboxHost.step('dom0-key', withExpectedChange(keyPair, `generate ${dom0SshKeyPath} with ssh-keygen`));

  const knownHosts = task({ title: "Trust dom0's SSH host key" }, async ({ host }) => {
    const [publicKey, found] = await Promise.all([
      host.readFile(`${dom0SshKeyPath}.pub`),
      host.readFile(dom0KnownHostsPath),
    ]);
    if (publicKey === undefined) throw new NotReadyError(key.id);
    const desired = `${dom0Address} ${decodeText(publicKey)}`;
    return decodeText(found) === desired ? [] : [file(dom0KnownHostsPath, 0o644, desired)];
  });
  sandboxHost.step('dom0-known-hosts', withExpectedChange(knownHosts, `write ${dom0KnownHostsPath}`));

  const paths = listDom0Files(lab).map(({ path }) => path);
  const files = ensureFilesOnGuestDisk("Write dom0's config files to its disk", {
    guest: 'dom0',
    // Use the disk as its own base image, so that files without an ownership marker are replaced rather than
    // treated as manually edited.
    disk: createImageGuestDisk('dom0', guest.disk, guest.disk),
    staging: '/root/dom0.files',
    files: listDom0Files(lab),
    isOff: ({ host }) => isDom0Off(host, outerLab),
  });
  sandboxHost.step('dom0-files', withExpectedChange(files, `write ${paths.join(', ')} to ${guest.disk}`));
  sandboxHost.step('dom0', ensureDom0Booted(lab, outerLab, guest));
}

/** Returns dom0's lab-specific files, which are not part of the shared dom0 image. */
function listDom0Files(lab: Lab): readonly GuestFileSpec[] {
  // On a busy machine without KVM, dom0 may need longer than systemd's 90 s to find its disk.
  const options = 'rw,noatime,X-mount.mkdir,x-systemd.device-timeout=900';
  const fstab = `/dev/vda / ext4 rw,noatime 0 1\n/dev/vdb ${dirname(lab.image.path)} ext4 ${options} 0 0\n`;
  return [
    { path: '/etc/hostname', mode: 0o644, text: `${lab.name.toLowerCase().replaceAll('_', '-')}-dom0\n` },
    { path: '/etc/fstab', mode: 0o644, text: fstab },
    { path: dom0SshKeyPath, mode: 0o600, from: dom0SshKeyPath },
    { path: '/root/.ssh/authorized_keys', mode: 0o600, from: `${dom0SshKeyPath}.pub` },
  ];
}

/**
 * Returns the SSH destination and options for logging in to the sandbox's dom0.
 * @throws NotReadyError if dom0 is not running
 */
export async function readDom0SshTarget(local: HostReader, paths: SandboxPaths) {
  const initPid = await readSandboxInitPid(local, paths);
  if (!(initPid && (await local.stat(`/proc/${initPid}/root/run/libvirt/qemu/dom0.pid`))))
    throw new NotReadyError(
      'sandbox.dom0',
      'the sandbox is not running',
      advise('to start it, run: ', labCommand('sandbox', 'up')),
    );
  const toSshPath = (file: string) => quoteSshPath(join(paths.changes, file));
  const settings = [
    // `-i` cannot name a file with a % in its path: ssh checks the path as it is, and then expands it.
    `IdentityFile=${toSshPath(dom0SshKeyPath)}`,
    'IdentitiesOnly=yes',
    `UserKnownHostsFile=${toSshPath(dom0KnownHostsPath)}`,
    'GlobalKnownHostsFile=/dev/null',
    'KexAlgorithms=curve25519-sha256',
    // An emulated dom0 is slow to respond while its guests are busy.
    'ConnectTimeout=60',
    ...guestKeepaliveSettings,
    `ProxyCommand=${buildSandboxSshProxy(paths)}`,
  ];
  return {
    destination: `root@${dom0Address}`,
    options: ['-F', '/dev/null', ...settings.flatMap((setting) => ['-o', setting])],
  };
}
