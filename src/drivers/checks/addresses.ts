import { CommandHungError, LabError, SessionLimitError } from '../../model/errors.ts';
import type { HostReader } from '../../model/host.ts';
import type { HostReaders } from '../../model/step.ts';
import type { Guest, Lab, LabOnHost } from '../../config/lab.ts';
import { getHostPaths } from '../../config/paths.ts';
import { hasIpAddress } from '../../facts/host-address.ts';
import type { UnmetRequirement } from '../../steps/task.ts';
import { chapterIds } from '../../model/ids.ts';
import {
  brokenResult,
  type Problem,
  createRerunChaptersFix,
  createDoctorCheck,
  type Fix,
  getFirstLine,
  okResult,
  catchLabError,
  type DoctorCheckResult,
  unknownResult,
} from './check.ts';
import { diagnoseRouteToGuest } from './routes.ts';
import { readLoadFactor, readEpochSeconds } from '../../facts/machine.ts';
import { advise, labCommand, labRestart, labSsh, labUp } from '../../model/hint.ts';

type IsRunning = (readers: HostReaders, guest: Guest) => Promise<boolean>;

/** The boot status reported by a guest's OS. */
export interface BootReport {
  readonly hasBooted?: boolean;
  /** Whether an unfinished boot has failed, making it pointless to wait. */
  readonly hasFailed: boolean;
  /** Details such as the failed units, if the OS reports any. */
  readonly message: string | undefined;
}

/** What the hypervisor can find out about a guest without logging in. */
interface GuestProbes {
  readonly isRunning: IsRunning;
  /** Reads a running guest's boot progress. If absent, the console log is used. */
  readonly bootReport?: (host: HostReader, guest: Guest) => Promise<BootReport>;
}

/**
 * Checks that the host is reachable.
 * @param inspect - verifies that it is the right kind of host
 */
export const hostReachableCheck = (lab: LabOnHost, inspect: (host: HostReader) => Promise<DoctorCheckResult>) =>
  createDoctorCheck(lab.host.name, lab, async ({ host }) => {
    const result = await catchLabError(() => inspect(host));
    if (!(result instanceof LabError)) return result;
    const message = getFirstLine(result.message);
    return brokenResult(message, { name: 'host-unreachable', message, fix: unreachableHostFix(lab.host.name, result) });
  });

/** Suggests a fix for an unreachable host. `lab up` creates a missing sandbox. */
const unreachableHostFix = (host: string, error: LabError): Fix => ({
  message: error.advice ?? `start ${host} or select another host with --host`,
  command: labUp,
});

/** Checks connectivity between the host and the guests, which the fence daemon needs in order to connect back. */
export const guestsReachableCheck = (lab: LabOnHost, guests: GuestProbes) =>
  createDoctorCheck('addresses', lab, async (readers) => {
    const results = await Promise.all(lab.guests.map((guest) => checkAddress(readers, lab, guest, guests)));
    const observed = results.map((result) => result.observed).join(', ');
    const cause = results.find((result) => result.cause)?.cause;
    if (cause) return brokenResult(observed, cause);
    if (results.every(({ off }) => off)) return unknownResult('no guests are running');
    return okResult(observed, `${lab.host.name} and the guests can reach each other`);
  });

/** Returns the addresses of the guests whose sshd responds to the host within 10 s. */
export async function scanGuestSshAddresses(
  host: HostReader,
  lab: Lab,
  guests = lab.guests,
): Promise<ReadonlySet<string>> {
  const addresses = guests.map(({ address }) => address);
  const { stdout } = await host.read(['ssh-keyscan', '-T', '10', '-t', getHostPaths(lab).keyType, ...addresses]);
  return new Set(stdout.split('\n').map((line) => line.split(' ')[0] ?? ''));
}

/** Reads the MAC address (or `HOST itself`) and state of an entry in the host's ARP table (ip-neighbour(8)). */
async function readArpEntry(host: HostReader, address: string) {
  const [isHostAddress, { stdout }] = await Promise.all([
    hasIpAddress(host, address),
    host.read(['ip', 'neigh', 'show', 'to', address]),
  ]);
  if (isHostAddress) return { mac: `${host.name} itself`, state: 'REACHABLE' };
  const [, mac, state] = / lladdr (\S+) .*?([A-Z]+) *$/m.exec(stdout) ?? [];
  return { mac, state };
}

/**
 * Looks for a powered-off guest whose address is in use by another machine. Only unmanaged networks are checked,
 * because that is where others assign addresses too.
 * @param reservations - DHCP reservations, mapping each address to the MAC address or name of its owner, which may
 *   be offline
 */
export async function detectAddressConflict(
  readers: HostReaders,
  lab: Lab,
  isRunning: IsRunning,
  reservations: ReadonlyMap<string, string> = new Map(),
): Promise<UnmetRequirement | undefined> {
  const { host } = readers;
  if (lab.network.made) return undefined;
  const running = await Promise.all(lab.guests.map((guest) => isRunning(readers, guest)));
  const off = lab.guests.filter((_, n) => !running[n]);
  // Populate the host's ARP table for all addresses in parallel. This also finds machines that ignore ping.
  if (off.length > 0) await host.read(['ssh-keyscan', '-T', '1', ...off.map(({ address }) => address)]);
  for (const { name, address, mac } of off) {
    const hint = `set guests.${name}.address in lab.yaml to a free address in ${lab.network.subnet}`;
    const owner = reservations.get(address);
    if (owner !== undefined && ![mac, name].some((identifier) => identifier.toLowerCase() === owner))
      return {
        message: `the DHCP server on ${lab.network.bridge} has reserved ${name}'s address ${address} for ${owner}`,
        hint,
      };
    const other = await readArpEntry(host, address);
    // If the ARP entry is stale or has the guest's MAC address, only a ping reply proves that the address is in
    // use.
    const isTaken =
      (other.state === 'REACHABLE' && other.mac !== mac.toLowerCase()) ||
      (other.mac !== undefined && (await host.read(['ping', '-c', '1', '-W', '1', address])).code === 0);
    if (!isTaken) continue;
    return {
      message: `${name} is off, but its address ${address} is in use by ${other.mac ?? 'another machine'}`,
      hint,
    };
  }
  return undefined;
}

/** Checks that the host can reach a guest at its address, and diagnoses the cause if it cannot. */
async function checkAddress(
  readers: HostReaders,
  lab: LabOnHost,
  guest: Guest,
  { isRunning, bootReport }: GuestProbes,
): Promise<{ observed: string; cause?: Problem; off?: true }> {
  const { name, address } = guest;
  const { host } = readers;
  if (!(await isRunning(readers, guest))) return { observed: `${name} is off`, off: true };
  const isSshUp = (await scanGuestSshAddresses(host, lab)).has(address);
  // Log in only if sshd is responding. Otherwise each attempt would take a minute to time out.
  const answer = isSshUp ? await catchLabError(() => hasIpAddress(readers.on(name), address)) : undefined;
  // The limit is the host's, and says nothing about the guest.
  if (answer instanceof SessionLimitError) throw answer;
  if (answer === true) return { observed: `${name} has ${address}` };
  if (answer === false)
    return {
      observed: `${name} is reachable but does not have address ${address}`,
      cause: missingGuestAddressCause(guest),
    };
  const log = `${lab.host.consoles}/guest-${name}.log`;
  const [wrongRoute, ping, report, hasLogin] = await Promise.all([
    diagnoseRouteToGuest(host, lab, guest),
    host.read(['ping', '-c', '1', '-W', '2', address]),
    bootReport?.(readers.on(guest.host), guest),
    !bootReport && hasLoginPrompt(readers.on(guest.host), log),
  ]);
  const booted = report?.hasBooted ?? hasLogin;
  if (wrongRoute) return wrongRoute;
  const { mac } = ping.code === 0 ? await readArpEntry(host, address) : {};
  if (mac !== undefined && mac !== guest.mac.toLowerCase())
    return {
      observed: `${address} resolves to MAC address ${mac}, which is not ${name}'s`,
      cause: addressTakenCause(guest, mac),
    };
  if (ping.code === 0 && answer instanceof LabError)
    return { observed: getFirstLine(answer.message), cause: loginFailedCause(guest, answer) };
  if (!booted && report?.hasFailed)
    return { observed: `${name} failed to boot`, cause: bootFailedCause(guest, report) };
  if (ping.code === 0) {
    // A slow VM shows its login prompt before sshd is ready.
    const isOverdue = booted && (report !== undefined || (await isFileIdle(readers.on(guest.host), log)));
    return {
      observed: `${name} responds to ping but not on TCP port 22`,
      cause: isOverdue ? noSshdCause(guest, report) : stillBootingCause(guest),
    };
  }
  const although = report ? ' even though the guest has booted' : ' even though the console shows a login prompt';
  return {
    observed: `${name} is running, but ${address} is unreachable${booted ? although : ''}`,
    cause: booted ? missingGuestAddressCause(guest) : stillBootingCause(guest),
  };
}

/** Matches console lines that mark boot progress. Only the last match counts, as the log includes earlier boots. */
const bootMilestonePattern =
  'Loading Linux |Loading initial ramdisk|Linux version [0-9]|INIT: version |[^[:space:]]+ login:|reboot: [A-Z]';

async function hasLoginPrompt(host: HostReader, log: string): Promise<boolean> {
  return (await host.read(['grep', '-aoE', bootMilestonePattern, log])).stdout.trimEnd().endsWith(' login:');
}

/** Checks whether a file has been unchanged for a minute, scaled by the host's load. */
async function isFileIdle(host: HostReader, path: string): Promise<boolean> {
  const [stat, now, load] = await Promise.all([host.stat(path), readEpochSeconds(host), readLoadFactor(host)]);
  return stat !== undefined && now - stat.modified > 60 * load;
}

const noSshdCause = ({ name }: Guest, report?: BootReport): Problem => ({
  name: 'guest-without-sshd',
  message: `${name} has booted, but sshd is not responding${report?.message ? `; ${report.message}` : ''}`,
  fix: {
    message: advise(
      'if sshd is disabled, enable it from the console (',
      labCommand('console', name),
      '); then restart the guests',
    ),
    command: labRestart,
  },
});

export const missingGuestAddressCause = ({ name, address }: Guest): Problem => ({
  name: 'guest-without-address',
  message: `${name} is missing its IP address ${address}`,
  fix: {
    message: advise(
      `inspect ${name} with `,
      labCommand('console', name),
      ', or restart the guests to rewrite their network configuration',
    ),
    command: labRestart,
  },
});

const addressTakenCause = ({ name, address }: Guest, mac: string): Problem => ({
  name: 'address-taken',
  message: `${name}'s address ${address} is already in use by ${mac}`,
  fix: {
    message: `assign ${name} a free address in lab.yaml (guests.${name}.address), then restart the guests`,
    command: labRestart,
  },
});

const stillBootingCause = ({ name }: Guest): Problem => ({
  name: 'guest-not-booted',
  message: `${name} has not finished booting`,
  fix: createRerunChaptersFix(
    advise('wait for the boot to finish (watch it with ', labCommand('console', name), ')'),
    chapterIds.boot,
  ),
});

const bootFailedCause = ({ name }: Guest, { message = 'systemd reports no failed units' }: BootReport): Problem => ({
  name: 'boot-failed',
  message: `${name} failed to boot: ${message}`,
  fix: {
    message: advise(
      'if the setup section of lab.yaml broke the guest, start over with ',
      labCommand('destroy'),
      "; otherwise restart the guests (lab up also checks the host's per-user kernel limits, such as inotify)",
    ),
    command: labRestart,
  },
});

const loginFailedCause = ({ name }: Guest, error: LabError): Problem =>
  error instanceof CommandHungError
    ? {
        name: 'command-hangs',
        message: `logged in to ${name}, but a command hung: ${getFirstLine(error.message)}`,
        fix: { message: 'find out what the command is waiting for', command: labSsh(name, 'ps', 'axf') },
      }
    : {
        name: 'guest-without-login',
        message: `cannot log in to ${name}: ${getFirstLine(error.message)}`,
        fix: { message: 'restart the guests to reinstall their SSH keys', command: labRestart },
      };
