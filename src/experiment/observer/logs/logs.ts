import { setTimeout } from 'node:timers/promises';
import { type Guest, scopeLabToHost } from '../../../config/lab.ts';
import { assertGuestResponds, createDoctorReaders } from '../../../api/diagnosis/diagnose-run.ts';
import { catchLabError } from '../../../drivers/checks/check.ts';
import { getDrivers } from '../../../drivers/index.ts';
import { flatMapAsync } from '../../../util/async-arrays.ts';
import { LabError } from '../../../model/errors.ts';
import type { Argv, HostName } from '../../../model/host.ts';
import { sh } from '../../../model/sh.ts';
import type { ReportLogEntry } from '../../history/log-entry.ts';
import { LogFollower } from './log-follower.ts';
import { HostJournal } from './host-journal.ts';
import { buildJournalArgv } from './journal-command.ts';
import serverLogsScript from './server-logs.sh';
import { registerCibSecrets } from '../../../formats/xml.ts';
import { assertExited } from '../../../util/run-or-throw.ts';
import { escapeControlCharacters } from '../../../util/text.ts';
import type { LabContext } from '../../../labs/context.ts';

/* Collects guest and host logs for `lab logs` and for failure reports. */

/** The maximum number of lines read from each journal. */
export const maxJournalLines = 5000;

/** The timeout for each command, since a guest may lose power while it is running. */
const timeoutMs = 30_000;

/** The daemons of the cluster that fence_xvmd needs on a RHEL 5 dom0. */
const dom0ClusterDaemons = ['ccsd', 'openais', 'groupd', 'fenced'];

/** A host's journal may contain other users' secrets, so only these units, or programs in a syslog, are read. */
export const hostUnits = ['fence_*', 'lab-*', 'container@*', 'libvirtd', ...dom0ClusterDaemons];

const buildLogsArgv = ({ lab }: LabContext, name: HostName) =>
  buildJournalArgv(lab, name, lab.hosts.some((host) => host.name === name) ? hostUnits : []);

export const listHostAndGuestNames = ({ lab }: LabContext): readonly HostName[] =>
  [...lab.hosts, ...lab.guests].map(({ name }) => name);

/**
 * Runs a command and returns its output.
 * @throws LabError on failure; no login is attempted if the guest is off or unresponsive
 */
async function readCommandOutput(context: LabContext, name: HostName, argv: Argv): Promise<string> {
  // Probe only this guest, since each unresponsive guest costs ten seconds.
  const guests = context.lab.guests.filter((guest) => guest.name === name);
  await assertGuestResponds({ ...context.lab, guests }, createDoctorReaders(context), name);
  const outcome = await context.hosts.host(name).run(argv, { timeoutMs });
  // Part of a log is better than none.
  if (outcome.stdout !== '') return outcome.stdout;
  const { code, stderr } = assertExited(name, outcome);
  if (code !== 0) throw new LabError(stderr.trim() || `${argv[0]} exited with ${code}`);
  return '';
}

/** Runs the journal command in its arguments, then prints the current time. */
const printJournalScript = `"$@" --lines=${maxJournalLines} && date +%s.%N`;

/**
 * Reads the journal of a guest or host. For an unresponsive container, falls back to the journal files on its host.
 * @throws LabError
 */
async function readJournalText(context: LabContext, name: HostName): Promise<string> {
  const { lab } = context;
  const guest = lab.guests.find((candidate) => candidate.name === name);
  const argv = sh(printJournalScript, ...buildLogsArgv(context, name));
  if (!guest) return readCommandOutput(context, name, argv);
  return readCommandOutput(context, name, argv).catch((error: unknown) => {
    const files = !lab.guestCapabilities.hasDisks && getDrivers(lab).hypervisor.getGuestDisk?.(guest).path;
    if (!files) throw error;
    return readCommandOutput(context, guest.host, [...argv, `--directory=${files}/var/log/journal`]);
  });
}

/** Prints a node's CIB even if Pacemaker is stopped. Logs may quote secrets that were added to it manually. */
export const savedCibArgv: Argv = ['cat', '/var/lib/pacemaker/cib/cib.xml'];

const byTime = (a: ReportLogEntry, b: ReportLogEntry) => a.at - b.at;

/** Reads the journals and merges them chronologically. `unread` has a message for each unreadable journal. */
export async function readJournals(context: LabContext, names: readonly HostName[]) {
  const unread: string[] = [];
  const reading = flatMapAsync(names, async (name) => {
    const requestedAt = Date.now();
    const text = await catchLabError(() => readJournalText(context, name));
    if (text instanceof LabError) {
      unread.push(`cannot read the journal on ${name}: ${text.message}`);
      return [];
    }
    const lines = text.trimEnd().split('\n');
    const log = new HostJournal(name, 0);
    log.updateClockOffset(Number(lines.pop()) || requestedAt / 1000, requestedAt, Date.now());
    for (const line of lines) log.add(line, Date.now());
    return log.entries;
  });
  // An unreachable guest is reported along with its journal.
  const cibs = context.lab.guests
    .filter(({ name }) => names.includes(name))
    .map(({ name }) => catchLabError(() => readCommandOutput(context, name, savedCibArgv).then(registerCibSecrets)));
  const [entries] = await Promise.all([reading, ...cibs]);
  return { entries: entries.toSorted(byTime), unread };
}

/**
 * Yields new journal entries until the signal aborts, even if a guest is fenced in the meantime.
 * @param since - in epoch milliseconds
 */
export async function* followJournals(
  context: LabContext,
  names: readonly HostName[],
  since: number,
  signal: AbortSignal,
) {
  const followers = names.map((name) => {
    return { logs: new LogFollower(context.hosts, name, since, buildLogsArgv(context, name)), shown: 0 };
  });
  while (!signal.aborted) {
    // Batch the entries so that near-simultaneous lines from different guests can be sorted.
    await setTimeout(250);
    const newEntries = followers.flatMap(({ logs, shown }) => logs.journal.slice(shown));
    for (const follower of followers) follower.shown = follower.logs.journal.length;
    yield* newEntries.toSorted(byTime);
  }
  await Promise.all(followers.map(({ logs }) => logs.stop()));
}

/** Formats an entry: `2026-12-31T10:41:37.123Z molly corosync[250]: …`. */
export const formatLogEntry = ({ at, from, text }: ReportLogEntry): string =>
  `${new Date(at).toISOString()} ${from} ${escapeControlCharacters(text).replaceAll('\n', '\n    ')}\n`;

/**
 * Collects the merged journals, each node's cluster configuration, and each guest's console output and log files,
 * keyed by file name. If a source is unreadable, its file contains the error.
 */
export async function collectDiagnosticFiles(
  context: LabContext,
  names = listHostAndGuestNames(context),
): Promise<Map<string, string>> {
  const { lab } = context;
  const collect = async (name: string, on: HostName, argv: Argv) => {
    const text = await catchLabError(() => readCommandOutput(context, on, argv));
    return [name, text instanceof LabError ? `${text.message}\n` : text] as const;
  };
  const stackFiles = Object.entries(getDrivers(lab).cluster.reportFiles ?? {});
  const collectGuestFiles = ({ name, host, cluster: isNode }: Guest) => [
    ...(isNode ? stackFiles : []).map(([fileName, argv]) => collect(`${name}-${fileName}`, name, argv)),
    collect(`${name}-console.log`, host, ['cat', `${scopeLabToHost(lab, host).host.consoles}/guest-${name}.log`]),
    collect(`${name}-var-log.log`, name, sh(serverLogsScript)),
  ];
  const guests = lab.guests.filter(({ name }) => names.includes(name));
  const [{ entries, unread }, ...files] = await Promise.all([
    readJournals(context, names),
    ...guests.flatMap(collectGuestFiles),
  ]);
  const journal = [...entries.map(formatLogEntry), ...unread.map((message) => `${message}\n`)].join('');
  return new Map([['journal.log', journal], ...files]);
}
