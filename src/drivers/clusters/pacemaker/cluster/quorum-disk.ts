import { readUnitState } from '../../../../facts/unit-state.ts';
import { renderMarkerLine } from '../../../../formats/ownership-marker.ts';
import type { Disk, Lab } from '../../../../config/lab.ts';
import { getTokenTimeoutMs } from '../../../../config/token-timeout.ts';
import { command, wait } from '../../../../model/change.ts';
import { RefusedError } from '../../../../model/errors.ts';
import type { HostName } from '../../../../model/host.ts';
import type { Task } from '../../../../model/step.ts';
import type { GuestFileSpec } from '../../../../steps/guest-files.ts';
import { task } from '../../../../steps/task.ts';
import { assertDiskBlank } from '../../assert-blank.ts';
import { unitJournalArgv, diagnoseWith } from '../../../../steps/diagnostics.ts';
import { advise, chainCommands, labCommand, labSsh, labUp } from '../../../../model/hint.ts';

/*
 * sbd is the daemon that monitors the quorum disk (docs/internals/decisions/003-the-quorum-disk.md). Its package
 * enables the service, which systemd starts with corosync and refuses to start manually. Without a disk and a
 * watchdog, sbd fails and Pacemaker does not start.
 */

const getSbdDevice = ({ cluster: { tieBreaker } }: Lab) => tieBreaker && `/dev/${tieBreaker.device}`;

/** Returns the files that configure sbd and load softdog, the watchdog that resets a guest if sbd hangs. */
export function buildSbdGuestFiles(lab: Lab): readonly GuestFileSpec[] {
  const device = getSbdDevice(lab);
  if (device === undefined) return [];
  const marker = renderMarkerLine(lab.name);
  return [
    {
      path: '/etc/default/sbd',
      mode: 0o644,
      text: `${marker}\n${renderSbdDefaults(device, getSbdTimeouts(getTokenTimeoutMs(lab)))}`,
    },
    { path: '/etc/modules-load.d/cluster-lab.conf', mode: 0o644, text: `${marker}\nsoftdog\n` },
  ];
}

/**
 * Initialises the quorum disk with `sbd create`. An existing sbd disk is left alone, because the command would
 * clear the running nodes' slots. Any other disk must be blank, because the command overwrites it without asking.
 */
export function ensureSbdDiskInitialised(on: HostName, lab: Lab, disk: Disk): Task {
  const device = `/dev/${disk.device}`;
  const token = getTokenTimeoutMs(lab);
  const { watchdog, msgwait } = getSbdTimeouts(token);
  const initialise = command(['sbd', '-d', device, '-1', String(watchdog), '-4', String(msgwait), 'create']);
  const step = {
    title: `Initialise the quorum disk on ${device}`,
    expectedChanges: [{ ...initialise, onlyIf: 'it is blank' }],
  };
  return task(step, async ({ host }) => {
    const [dump, list] = await Promise.all([
      host.read(['sbd', '-d', device, 'dump']),
      host.read(['sbd', '-d', device, 'list']),
    ]);
    if (dump.code === 127)
      throw new RefusedError(
        `sbd is not installed on ${on}: its image was built for a lab without a quorum disk`,
        advise('to rebuild the image and the guests, run: ', chainCommands(labCommand('destroy'), labUp)),
      );
    const header = dump.code === 0 ? parseSbdHeader(dump.stdout) : undefined;
    if (header === undefined) {
      await assertDiskBlank(host, device, ['quorum disk', 'tieBreaker: none']);
      return [initialise];
    }
    const nodes = parseSbdSlots(list.stdout);
    // The disk belongs to this lab if any slot is named after a guest. Removed guests' slots remain but are unused.
    if (nodes.length > 0 && !nodes.some((node) => lab.guests.some(({ name }) => name === node)))
      throw new RefusedError(
        `${device} is another cluster's quorum disk: it has slots for ${nodes.join(', ')}`,
        advise('to inspect it, run: ', labSsh(on, 'sbd', '-d', device, 'list')),
      );
    if (header.watchdog === watchdog && header.msgwait === msgwait) return [];
    throw new RefusedError(
      `quorum disk ${device} has timeouts of ${header.watchdog} s (watchdog) and ${header.msgwait} s (msgwait), ` +
        `but a token timeout of ${token} ms requires ${watchdog} s and ${msgwait} s`,
      advise('stop corosync on all guests, then reinitialise the disk: ', labSsh(on, ...initialise.argv)),
    );
  });
}

/**
 * Waits for sbd, which Pacemaker needs in order to start. systemd reports corosync as started even if sbd failed.
 * In that case corosync is restarted, because sbd cannot be started separately.
 */
export function waitForSbd(on: HostName, disk: Disk): Task {
  const device = `/dev/${disk.device}`;
  const waitPolicy = {
    timeoutMs: 120_000,
    maxRetries: 2,
    diagnose: diagnoseWith(['stat', '-c', '%F', '/dev/watchdog'], unitJournalArgv('sbd'), [
      'sbd',
      '-d',
      device,
      'list',
    ]),
  };
  const title = `Wait for sbd to monitor the quorum disk on ${on}`;
  return task({ title, waitPolicy }, async ({ host }) => {
    const { active } = await readUnitState(host, 'sbd');
    if (active === 'active') return [];
    return active === 'activating' ? [wait(`sbd is ${active}`)] : [command(['systemctl', 'restart', 'corosync'])];
  });
}

/** The cluster-wide timeouts that `sbd create` writes to the disk, in seconds (sbd(8), -1 and -4). */
interface SbdTimeouts {
  /** The watchdog resets a node that can neither read the disk nor reach the cluster for this long. */
  readonly watchdog: number;
  /** A message is considered delivered after this long: twice the watchdog timeout. */
  readonly msgwait: number;
}

/**
 * Derives sbd's timeouts from the token timeout (in milliseconds). The watchdog timeout is at least the token
 * timeout, which is how long corosync tolerates an unresponsive guest. It is also at least 30 s, because disk reads
 * are slow in an emulated guest on a busy host.
 */
export function getSbdTimeouts(token: number): SbdTimeouts {
  const watchdog = Math.max(30, Math.ceil(token / 1000));
  return { watchdog, msgwait: 2 * watchdog };
}

/** Parses the output of `sbd -d DEVICE dump`. Returns undefined if the disk has no header. */
export function parseSbdHeader(stdout: string): SbdTimeouts | undefined {
  const seconds = (name: string) => Number(new RegExp(`^Timeout \\(${name}\\)\\s*: (\\d+)$`, 'm').exec(stdout)?.[1]);
  const watchdog = seconds('watchdog');
  const msgwait = seconds('msgwait');
  return watchdog > 0 && msgwait > 0 ? { watchdog, msgwait } : undefined;
}

/**
 * Returns the names of all nodes that have ever used a disk. `sbd -d DEVICE list` prints tab-separated columns:
 * slot, node, message and sender.
 */
export function parseSbdSlots(stdout: string): readonly string[] {
  return stdout.split('\n').flatMap((line) => /^\d+\t(\S+)\t/.exec(line)?.[1] ?? []);
}

/** Renders /etc/default/sbd. Includes every setting in Debian's file, to avoid relying on package defaults. */
export function renderSbdDefaults(device: string, { watchdog }: SbdTimeouts): string {
  return `# sbd(8); its time-outs are on the disk: sbd -d ${device} dump
SBD_DEVICE="${device}"
SBD_PACEMAKER=yes
SBD_STARTMODE=always
# The cluster is off at boot: nobody comes back while the others still wait for the end of a fencing.
SBD_DELAY_START=no
SBD_WATCHDOG_DEV=/dev/watchdog
SBD_WATCHDOG_TIMEOUT=${watchdog}
SBD_TIMEOUT_ACTION=flush,reboot
SBD_MOVE_TO_ROOT_CGROUP=auto
SBD_SYNC_RESOURCE_STARTUP=yes
SBD_OPTS=
`;
}
