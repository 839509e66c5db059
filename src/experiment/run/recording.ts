import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { filterLabToNodes } from '../../config/nodes.ts';
import { emitNotice } from '../../labs/session.ts';
import { getDrivers } from '../../drivers/index.ts';
import type { HostName } from '../../model/host.ts';
import { sh } from '../../model/sh.ts';
import { getClusterTestAdapter } from '../clusters/index.ts';
import { buildReportData, type ExperimentReportInput, type ReportData, renderTimelineLog } from '../report/data.ts';
import { readCallLog } from '../programs/call-log.ts';
import {
  buildInitialEvents,
  parseClusterEvents,
  createEventLineFilter,
  listLoggedEvents,
  type LoggedClusterEvent,
  type TimedClusterEvent,
} from '../history/events.ts';
import { appendWorkerTimelines } from '../report/worker-timelines.ts';
import { renderReportPage } from '../report/page.ts';
import { writeTrackedFile, writeTrackedPage } from '../report/manifest.ts';
import { createReportDirectory, writeReportIndex } from '../report/reports.ts';
import { version } from '../../util/version.ts';
import { HealthFollower } from '../observer/logs/health-follower.ts';
import { LogFollower } from '../observer/logs/log-follower.ts';
import { buildJournalArgv } from '../observer/logs/journal-command.ts';
import versionsScript from './versions.sh';
import { savedCibArgv, collectDiagnosticFiles } from '../observer/logs/logs.ts';
import { registerCibSecrets } from '../../formats/xml.ts';
import { renderSharedLabFile } from '../report/lab-file.ts';
import type { LabContext } from '../../labs/context.ts';

/** An active recording, which follows a lab's logs and writes them to a report. */
export interface Recording {
  /** The report directory. */
  readonly directory: string;
  /** The start time, in epoch milliseconds. */
  readonly began: number;
  /** Returns the guest and resource state changes so far, with times in epoch milliseconds. */
  readonly events: () => readonly TimedClusterEvent[];
  /** Like `events`, but includes what each guest logged, even if it repeats or contradicts another. */
  readonly loggedEvents: () => readonly LoggedClusterEvent[];
  /** Writes an interim report. */
  readonly writeReport: (outcome: ExperimentReportInput) => void;
  /**
   * Stops recording and writes the final report. Diagnostic files are collected unless the run is known to have
   * passed.
   * @param timelines - if set, the report's data is appended to this list, and no page is written
   */
  readonly end: (outcome: ExperimentReportInput, timelines?: ReportData[]) => Promise<void>;
}

/**
 * The output of `versionsScript` for each cluster. Every test on a cluster starts with the same software, so one
 * login is enough.
 */
const versionsCache = new WeakMap<LabContext['hosts'], string | undefined>();

/** How long to wait for a guest, which an experiment may have left powered off. */
const timeoutMs = 5000;

/** How long to wait for the first node before asking the others too. */
const headStartMs = 1000;

/**
 * Starts following a lab's logs. Call this before the experiment starts.
 * @param name - the report name
 * @param callLogPath - the file that the test's commands are logged to (test-environment.ts)
 * @throws InvalidInputError if the report cannot be written
 */
export async function startRecording(context: LabContext, name: string, callLogPath?: string): Promise<Recording> {
  const { session, lab, hosts } = context;
  const directory = createReportDirectory(name);
  const { cluster } = getDrivers(lab);
  const adapter = getClusterTestAdapter(lab);
  const guests = lab.guests.map((guest) => guest.name);
  const logFollowers = followLogs(context);
  const [initialView, versions, knowsSecrets] = await Promise.all([
    cluster.service?.view((node) => hosts.host(node)) ??
      queryAnyNode(context, (node) => cluster.view(hosts.host(node))),
    readVersions(context),
    registerClusterSecrets(context),
    callLogPath !== undefined && rm(callLogPath, { force: true }),
  ]);
  const began = Date.now();
  const healthFollowers = followHealth(context, logFollowers);
  const journals = () =>
    [...logFollowers, ...healthFollowers].flatMap(({ journal }) => journal).sort((a, b) => a.at - b.at);
  const labFile = session.chosen.file === undefined ? '' : renderSharedLabFile(lab.source);
  const fixed = { name, guests, versions, initialView, began, labFile };

  function writeReport(outcome: ExperimentReportInput, ms = Date.now() - began, timelines?: ReportData[]): void {
    const recorded = { ...fixed, ms, calls: readCallLog(callLogPath), journals: journals() };
    const { workers = [], ...own } = outcome;
    const data = buildReportData(own, recorded, adapter);
    writeTrackedFile(join(directory, 'timeline.log'), renderTimelineLog(data));
    timelines?.push(data);
    if (timelines) return;
    writeReportPage(directory, appendWorkerTimelines(data, workers));
    for (const warning of writeReportIndex()) emitNotice(session, warning);
  }

  async function end(outcome: ExperimentReportInput, timelines?: ReportData[]): Promise<void> {
    // Exclude the time spent writing the report.
    const ms = Date.now() - began;
    for (const follower of healthFollowers) follower.stop();
    // After Ctrl-C, do not make the user wait for an unresponsive guest.
    const needsDiagnostics =
      outcome.passed !== true && !session.signal?.aborted && context.place.capabilities.hasRealGuests;
    const reading = needsDiagnostics ? collectDiagnosticFiles(context) : new Map<string, string>();
    const secrets = knowsSecrets || session.signal?.aborted ? undefined : registerClusterSecrets(context);
    const [files] = await Promise.all([reading, secrets, ...logFollowers.map((logs) => logs.stop())]);
    for (const { host, clusterLog } of logFollowers)
      files.set(`${host}-cluster.log`, [...clusterLog].map((line) => `${line}\n`).join(''));
    for (const [file, text] of files) if (text !== '') writeTrackedFile(join(directory, file), text);
    writeReport(outcome, ms, timelines);
  }

  const isRelevant = createEventLineFilter(adapter);
  const events = () =>
    parseClusterEvents(journals().filter(isRelevant), buildInitialEvents(guests, initialView), adapter);
  const loggedEvents = () => listLoggedEvents(journals().filter(isRelevant), adapter);
  return { directory, began, writeReport, end, events, loggedEvents };
}

/** Follows each guest's journal and each host's fencing and fault units. Simulated hosts have no journal. */
function followLogs({ lab, hosts, place }: LabContext): readonly LogFollower[] {
  if (!place.capabilities.hasRealGuests) return [];
  const now = Date.now();
  const follow = (name: HostName, units?: readonly string[]) =>
    new LogFollower(hosts, name, now, buildJournalArgv(lab, name, units));
  return [
    ...lab.hosts.map(({ name }) => follow(name, ['fence_*', 'lab-fault-*'])),
    ...lab.guests.map(({ name }) => follow(name)),
  ];
}

/** Follows each node's health if lab.yaml defines a non-Pacemaker service. */
function followHealth({ lab, hosts }: LabContext, logs: readonly LogFollower[]): readonly HealthFollower[] {
  const { service } = getDrivers(lab).cluster;
  if (!service) return [];
  const on = (name: HostName) => hosts.host(name);
  const { guests } = filterLabToNodes(lab);
  const isQuietSince = (at: number): boolean =>
    followers.some(({ isLeader }) => isLeader) &&
    [...logs, ...followers].every(({ journal }) => (journal.at(-1)?.at ?? 0) < at);
  const followers = guests.map(
    (guest) => new HealthFollower(guest.name, () => service.health(on, guest), isQuietSince),
  );
  return followers;
}

/**
 * Returns the first response from any node. The others are asked only if the first is slow or fails, as it may be
 * powered off. If none responds, returns undefined and the report omits the information.
 */
async function queryAnyNode<T>(
  { lab }: LabContext,
  query: (node: HostName) => Promise<T | undefined>,
): Promise<T | undefined> {
  const [first = '', ...others] = filterLabToNodes(lab).guests.map(({ name }) => name);
  const ask = async (name: HostName) => (await query(name)) ?? Promise.reject(new Error('no answer'));
  const fromFirst = ask(first);
  const early = await Promise.race([
    fromFirst.catch(() => undefined),
    setTimeout(headStartMs, undefined, { ref: false }),
  ]);
  return early ?? Promise.any([fromFirst, ...others.map(ask)]).catch(() => undefined);
}

/** @returns false if no node has responded, so that the logs may still quote an unknown secret */
async function registerClusterSecrets(context: LabContext): Promise<boolean> {
  if (!context.place.capabilities.hasRealGuests || getDrivers(context.lab).cluster.service) return true;
  const query = async (node: HostName) =>
    (await context.hosts.host(node).run(savedCibArgv, { timeoutMs })).stdout || undefined;
  const cib = await queryAnyNode(context, query);
  registerCibSecrets(cib ?? '');
  return cib !== undefined;
}

/** Returns lab's version, the kind of guests, and the versions of their software. */
async function readVersions(context: LabContext): Promise<readonly string[]> {
  const { lab, hosts, place } = context;
  const query = async (node: HostName) =>
    (await hosts.host(node).run(sh(versionsScript), { timeoutMs })).stdout || undefined;
  const text = place.capabilities.hasRealGuests
    ? (versionsCache.get(hosts) ?? (await queryAnyNode(context, query)))
    : undefined;
  versionsCache.set(hosts, text);
  const { noun } = lab.guestCapabilities;
  const guests = lab.hypervisor === noun ? `${noun} guests` : `${lab.hypervisor} ${noun}s`;
  return [`lab ${version}`, guests, ...(text?.trim().split('\n') ?? [])];
}

function writeReportPage(directory: string, data: ReportData): void {
  writeTrackedPage(join(directory, 'report.html'), data, renderReportPage);
  writeTrackedFile(join(directory, 'data.json'), JSON.stringify(data));
}
