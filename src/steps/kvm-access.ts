import { isKvmAllowed } from '../facts/kvm-support.ts';
import { decodeText } from '../model/change.ts';
import { RefusedError } from '../model/errors.ts';
import { type HostReader, formatHostName } from '../model/host.ts';
import { buildPackageInstallHint } from './packages.ts';
import { type Hint, advise, chainCommands, labCommand, labUp, verbatim } from '../model/hint.ts';

const kvmPath = '/dev/kvm';
const accessTestArgv = ['test', '-r', kvmPath, '-a', '-w', kvmPath] as const;

/** A sandbox gets its devices and groups when it starts, so only a restart picks up new access to /dev/kvm. */
const restartCommand = chainCommands(labCommand('sandbox', 'down'), labUp);

/** Why /dev/kvm cannot be opened. */
interface KvmAccessProblem {
  readonly message: string;
  readonly hint: Hint;
  /** The hint as a `lab doctor` fix. Omitted if the device does not exist. */
  readonly fix?: { readonly message: Hint; readonly command: Hint };
}

/**
 * Returns whether the CPU supports KVM. Some machines provide /dev/kvm without hardware support (kvm_pvm), but can
 * then boot only specially built kernels.
 */
const hasCpuSupport = (cpuinfo: string) => /^flags.*\b(vmx|svm)\b/m.test(cpuinfo);

/**
 * Returns whether this user's sandbox is likely to be able to use KVM. Only a probe from inside the sandbox is
 * conclusive (facts/kvm-support.ts).
 */
export async function canSandboxUseKvm(machine: HostReader): Promise<boolean> {
  const [usable, cpuinfo] = await Promise.all([machine.read(accessTestArgv), machine.readFile('/proc/cpuinfo')]);
  return usable.code === 0 && isKvmAllowed() && hasCpuSupport(decodeText(cpuinfo) ?? '');
}

/**
 * Explains why this user cannot open /dev/kvm and how to fix it.
 * @returns undefined if the device is accessible or `LAB_ACCEL=tcg` disables KVM
 */
export async function diagnoseKvmAccess(machine: HostReader): Promise<KvmAccessProblem | undefined> {
  const [device, usable, cpuinfo, ...names] = await Promise.all([
    machine.stat(kvmPath),
    machine.read(accessTestArgv),
    machine.readFile('/proc/cpuinfo'),
    machine.read(['id', '-un']),
    machine.read(['stat', '-c', '%G', kvmPath]),
  ]);
  if (usable.code === 0 || !isKvmAllowed()) return undefined;
  const [user = '', group] = names.map(({ stdout }) => stdout.trim());
  if (device && user !== 'root') {
    // In a container, the device often belongs to the root group or to an unnamed group.
    const hasJoinableGroup = group !== undefined && group !== 'root' && group !== 'UNKNOWN';
    const message = `${user} does not have permission to open ${kvmPath}`;
    if (!hasJoinableGroup) {
      const fix = { message: 'grant access until the next reboot', command: await buildAclCommand(machine, user) };
      return { message, hint: advise(`to ${fix.message}, run: `, verbatim(fix.command)), fix };
    }
    const command = `sudo usermod -aG ${group} ${user}`;
    // logind grants access to whoever has the active seat (70-uaccess.rules).
    const advice = advise(
      `switch back to your desktop session, or join the ${group} group, log in again and restart the sandbox (`,
      restartCommand,
      ')',
    );
    return {
      message,
      hint: advise('run: ', verbatim(command), ', then log in again'),
      fix: { message: advice, command },
    };
  }
  const hint = getMissingDeviceHint(decodeText(cpuinfo) ?? '');
  return { message: `${kvmPath} does not exist on ${formatHostName(machine.name)}`, hint };
}

/** Explains why a running sandbox has no access to /dev/kvm. The hint lists every step that is needed to get KVM. */
export async function explainSandboxWithoutKvm(machine: HostReader): Promise<KvmAccessProblem> {
  const problem = await diagnoseKvmAccess(machine);
  if (problem) return { ...problem, hint: advise(problem.hint, '; afterwards, run: ', restartCommand) };
  return {
    message: `the sandbox was started before you were given access to ${kvmPath}`,
    hint: advise('to use KVM, run: ', restartCommand),
    fix: { message: 'restart the sandbox', command: restartCommand },
  };
}

function getMissingDeviceHint(cpuinfo: string): Hint {
  if (hasCpuSupport(cpuinfo))
    return advise(
      'run: ',
      verbatim('sudo modprobe -a kvm_intel kvm_amd'),
      `; if this is a container, start it with --device ${kvmPath}`,
    );
  if (/^flags.*\bhypervisor\b/m.test(cpuinfo)) return 'enable nested virtualisation for this VM';
  return 'enable virtualisation (VT-x or AMD-V) in the firmware settings';
}

/** Builds the command that grants one user access to /dev/kvm (acl(5)). */
async function buildAclCommand(machine: HostReader, user: string): Promise<string> {
  const install = await buildPackageInstallHint(machine, ['acl'], 'sudo ').catch((error: unknown) => {
    if (error instanceof RefusedError) return ''; // No package is known for this distribution.
    throw error;
  });
  const commands = [...(install ? [install] : []), `sudo setfacl -m u:${user}:rw ${kvmPath}`];
  return commands.join(' && ');
}
