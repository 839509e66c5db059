import type { SandboxMachine } from '../config/lab.ts';
import { type Change, file, decodeText } from '../model/change.ts';
import { NotReadyError } from '../model/errors.ts';
import { type CommandResult, type HostReader, formatHostName } from '../model/host.ts';
import type { HostReaders } from '../model/step.ts';
import { stepIds } from '../model/ids.ts';
import { sh } from '../model/sh.ts';
import probeScript from './probe-kvm.sh';

/** How long QEMU may run or idle before the boot counts as hung. Waiting for a busy host does not count. */
const hangSeconds = 10;
/** When the probe gives up on a busy host. */
const maxProbeSeconds = 60;
/** RHEL installs QEMU only at this path. */
const redHatQemuPath = '/usr/libexec/qemu-kvm';

/** Returns false if KVM is disabled with `LAB_ACCEL=tcg`. */
export const isKvmAllowed = (): boolean => process.env.LAB_ACCEL !== 'tcg';

/** Checks that KVM is allowed and /dev/kvm exists. Only a `KvmProbe` tests whether it actually works. */
export const isKvmAvailable = async (host: Pick<HostReader, 'stat'>): Promise<boolean> =>
  isKvmAllowed() && (await host.stat('/dev/kvm')) !== undefined;

/** Why guests cannot use KVM. */
export interface KvmProblem {
  readonly why: string;
  /** Set if QEMU was started and failed. */
  readonly isProbeFailure?: true;
  /** Set if QEMU ran the BIOS and then hung. Unlike other problems, this also affects guests that are running. */
  readonly hasHung?: boolean;
  /** The changes that cache this failure, so that later labs can skip the boot test. */
  readonly cacheChanges?: readonly Change[];
}

/**
 * Reads the cached result of a failed KVM boot test. All of the user's labs share it, because a failing test takes
 * 10 s. The cache file contains the boot ID (random(4)), so it is valid only until the machine reboots.
 * @returns `why` if a valid failure is cached, and the change that writes the cache file
 */
async function readCachedKvmFailure(reader: HostReader, { name, cache }: SandboxMachine) {
  const path = `${cache}/kvm-starts-no-kernel`;
  const [cachedBootId, bootId] = await Promise.all([
    reader.readFile(path),
    reader.readFile('/proc/sys/kernel/random/boot_id'),
  ]);
  const hostLabel = formatHostName(name);
  const why = `KVM failed its most recent boot test; to repeat the test, reboot ${hostLabel} or remove ${path}`;
  return {
    why: bootId && decodeText(cachedBootId) === decodeText(bootId) ? why : undefined,
    write: bootId ? [{ ...file(path, 0o644, bootId, cachedBootId), on: name }] : [],
  };
}

/** Returns a reason why guests cannot use KVM, if one is evident without starting QEMU. */
export async function detectKnownKvmProblem(
  { host, on }: HostReaders,
  machine?: SandboxMachine,
): Promise<KvmProblem | undefined> {
  if (!isKvmAllowed()) return { why: 'LAB_ACCEL=tcg disables KVM' };
  if (!(await isKvmAvailable(host))) return { why: `${host.name} has no /dev/kvm` };
  const cached = machine && (await readCachedKvmFailure(on(machine.name), machine));
  return cached?.why ? { why: cached.why } : undefined;
}

/**
 * Finds out why guests cannot use KVM on a host. Returns undefined if KVM works.
 * @param kernel - the guest kernel's path on the host; if omitted, only the BIOS is tested
 * @param options - `force` starts QEMU even if a problem is already known (`detectKnownKvmProblem`)
 * @throws NotReadyError if the kernel does not exist
 */
export type KvmProbe = (
  readers: HostReaders,
  kernel?: string,
  options?: { readonly force: boolean },
) => Promise<KvmProblem | undefined>;

/**
 * Creates the probe for one host and one run. It starts QEMU once, however often its step is reassessed.
 *
 * /dev/kvm is no guarantee: one implementation (kvm_pvm) runs the BIOS but boots only specially built kernels. So
 * the probe waits for the guest kernel's banner, which appears within 1 to 6 s even under emulation.
 * @param machine - the underlying machine, for a sandbox host
 */
export function createKvmProbe(machine?: SandboxMachine): KvmProbe {
  const results = new Map<string, CommandResult>();
  return async (readers, kernel, options) => {
    const { host, on } = readers;
    const knownProblem = options?.force ? undefined : await detectKnownKvmProblem(readers, machine);
    if (knownProblem) return knownProblem;
    const [redHatQemu, otherQemu, kernelFile] = await Promise.all([
      host.stat(redHatQemuPath),
      host.stat('/usr/bin/qemu-system-x86_64'),
      kernel ? host.stat(kernel) : undefined,
    ]);
    if (kernel && !kernelFile) throw new NotReadyError(stepIds.install, `${kernel} does not exist`);
    const qemu = redHatQemu ? redHatQemuPath : 'qemu-system-x86_64';
    // An earlier step of the same run may install QEMU or replace the kernel.
    const key = [kernel, kernelFile?.modified, (redHatQemu ?? otherQemu)?.modified].join();
    const argv = sh(probeScript, qemu, String(hangSeconds), kernel ?? '', String(maxProbeSeconds));
    const result = results.get(key) ?? (await host.read(argv));
    results.set(key, result);
    if (result.code === 0) return undefined;
    // Cache only hangs. Other failures, such as low memory or a busy host, may be transient.
    const hasHung = result.code === 124 && result.stdout.includes('SeaBIOS');
    const cache = hasHung && machine ? await readCachedKvmFailure(on(machine.name), machine) : undefined;
    const target = kernel ? 'the guest kernel' : 'a VM';
    const why = `KVM on ${host.name} failed to boot ${target}: ${describeProbeFailure(result)}`;
    return { why, isProbeFailure: true, hasHung, cacheChanges: cache?.write };
  };
}

/** Returns QEMU's first two error lines. A register dump may follow them. */
function describeProbeFailure({ code, stderr }: CommandResult): string {
  const errors = stderr
    .split('\n')
    .filter((line) => line.trim() !== '' && !/warning:|terminating on signal/.test(line));
  if (errors.length > 0) return errors.slice(0, 2).join('; ');
  if (code === 75) return `the host was too busy to finish within ${maxProbeSeconds} s`;
  return code === 124 ? `timed out after ${hangSeconds} s` : 'QEMU exited without an error message';
}
