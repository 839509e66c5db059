import { describeOutstandingRestore } from '../../api/preflight/outstanding-restore.ts';
import { describeActiveRun } from '../../api/run-chapters.ts';
import { readLabStatus, type Status } from '../../api/status.ts';
import { isClusterManaged } from '../../drivers/manual-cluster.ts';
import type { UnfinishedRun } from '../../engine/journal.ts';
import { describeUnfinishedSave } from '../../facts/unfinished-save.ts';
import type { Lab } from '../../config/lab.ts';
import { wrapMessage } from '../layout.ts';
import { createJsonOption, createLabCliCommand, type CommonCliOptions } from '../options.ts';
import { createTerminalSession } from '../session.ts';
import { formatTable, joinWithAnd } from '../../util/text.ts';
import {
  advise,
  labCommand,
  labUp,
  verbatim,
  type Hint,
  labSsh,
  otherLabCommand,
  uniqueHints,
  joinHints,
  indentHint,
} from '../../model/hint.ts';
import { formatJsonLine } from '../invocation.ts';

export const command = createLabCliCommand(
  '\nExits with 1 if the lab does not exist, or if a check or test has left its restore outstanding.',
)
  .addOption(createJsonOption())
  .action(async (options: CommonCliOptions) => {
    const { status, lab, exists } = await readLabStatus(createTerminalSession(options));
    if (options.json) process.stdout.write(formatJsonLine(status));
    else process.stdout.write(wrapMessage(formatStatus(status, lab), process.stdout));
    if ((!exists && !status.activeRun) || status.outstandingRestore) process.exitCode = 1;
  });

/** Says if the cluster is unhealthy, and how to fix each problem. Omits the fixes during a fault or another run. */
function formatRepairHints(status: Status, lab: Lab): readonly Hint[] {
  const { guests, problems = [], faults, activeRun, unfinished, restoring, saving } = status;
  if (status.outstandingRestore) return [];
  const verdict = status.healthy === false ? ['the cluster is not healthy'] : [];
  if (faults || activeRun || unfinished || restoring || saving) return verdict;
  const offline = guests.filter(({ node }) => node === 'offline').map(({ name }) => name);
  // The other problems may only be consequences of a missing node.
  if (offline.length > 0 && isClusterManaged(lab))
    return [advise(`to bring ${joinWithAnd(offline)} online, run: `, labUp)];
  const fixes = uniqueHints(problems.flatMap(({ fix }) => fix ?? []));
  return [...verdict, ...fixes];
}

function formatSharedFilesystem({ sharedFilesystem, guests }: Status): readonly string[] {
  if (!sharedFilesystem) return [];
  const { directory, type, mountedOn } = sharedFilesystem;
  const isUnknown = guests.some(({ node }) => node === 'unknown');
  const whenUnmounted = isUnknown ? 'state unknown' : 'not mounted';
  const state = mountedOn.length > 0 ? `mounted on ${joinWithAnd(mountedOn)}` : whenUnmounted;
  return [`shared filesystem: ${directory} (${type}) ${state}`];
}

function formatStatus(status: Status, lab: Lab): Hint {
  const { where, dom0, unreachable = [], accelerator, emulationReason: reason, guests } = status;
  const { faults = [], warnings = [], exitReasons = {}, activeRun, unfinished, elsewhere } = status;
  if (dom0 === 'absent') return formatAbsent(status);
  const reachable = lab.hosts.map(({ name }) => name).filter((name) => !unreachable.includes(name));
  const states = [
    `${reachable.join(', ')} ${reachable.length === 1 ? 'is' : 'are'} ${dom0}`,
    ...unreachable.map((name) => `${name} ${lab.ownsHosts ? 'is off' : 'is unreachable'}`),
  ];
  const isOff = dom0 === 'down' || guests.every(({ system }) => system === 'off');
  const kvmSuffix = accelerator ? '; guests use KVM' : '';
  const acceleration = reason ? advise('; guests are emulated because ', reason) : kvmSuffix;
  return joinHints(
    [
      ...faults.map((fault) => advise(`fault: ${fault}; to clear it, run: `, labCommand('fault', 'end'))),
      advise(`${lab.name} on ${where}: ${states.join(', ')}`, acceleration),
      ...Object.entries(exitReasons).map(([host, message]) => advise(`${host} exited: `, indentHint(message, 2))),
      ...(guests.length > 0 ? formatGuestTable(guests, lab) : []),
      ...(dom0 === 'up' && guests.some(({ node }) => node !== 'none') ? [formatCluster(status)] : []),
      ...(isOff ? [] : formatSharedFilesystem(status)),
      ...formatResources(status),
      ...warnings.map((warning) => advise('warning: ', warning)),
      ...guests.flatMap(({ name, system }) => (system === 'degraded' ? formatDegraded(name) : [])),
      ...(isOff ? [] : formatRepairHints(status, lab)),
      ...(isOff && !activeRun ? [elsewhere ?? advise('to start the lab, run: ', labUp)] : []),
      ...(activeRun ? [describeActiveRun(activeRun)] : []),
      ...(unfinished ? [formatUnfinished(unfinished)] : []),
      ...formatUnfinishedSnapshot(status),
      ...formatOutstandingRestore(status),
      '',
    ],
    '\n',
  );
}

function formatUnfinishedSnapshot({ restoring, saving }: Status): readonly Hint[] {
  if (restoring)
    return [advise(`snapshot "${restoring}" is only partially restored; to finish restoring it, run: `, labUp)];
  return saving ? [advise(`${describeUnfinishedSave(saving)}; to resume them, run: `, labUp)] : [];
}

function formatOutstandingRestore({ outstandingRestore }: Status): readonly Hint[] {
  if (!outstandingRestore) return [];
  const { message, hint } = describeOutstandingRestore(outstandingRestore);
  return [message, advise('  ', hint)];
}

function formatDegraded(guest: string): Hint {
  return advise(`${guest} has failed systemd units; to list them, run: `, labSsh(guest, 'systemctl', '--failed'));
}

function formatAbsent({ lab, where, activeRun, unfinished, elsewhere = '' }: Status): Hint {
  if (activeRun) return `${lab} on ${where} does not exist yet\n${describeActiveRun(activeRun)}\n`;
  const next = unfinished ? formatUnfinished(unfinished) : elsewhere;
  return advise(`no lab named ${lab} found on ${where}\n  `, next, '\n');
}

function formatGuestTable(guests: Status['guests'], { hosts }: Lab): readonly string[] {
  const rows = [
    ['guest', 'host', 'address', 'domain', 'OS', 'cluster node'],
    ...guests.map(({ name, host, address, domain, system, node }) => {
      const booted = ['running', 'unknown'].includes(domain) ? system : '';
      return [name, host, address, domain, booted, node];
    }),
    // Omit the host column if there is only one host.
  ].map((row) => (hosts.length > 1 ? row : row.toSpliced(1, 1)));
  return formatTable(rows).map((line) => `  ${line}`);
}

function formatCluster({ quorate, fencing = {}, leaders = {} }: Status): string {
  const [service] = Object.entries(leaders);
  if (service) return `leader of ${service[0]}: ${service[1].join(' and ') || 'none'}`;
  if (quorate === undefined) return 'cluster and fencing: unknown (a guest is unreachable)';
  const devices = Object.entries(fencing).map(([id, node]) => `${id} on ${node}`);
  return `cluster: ${quorate ? 'quorate' : 'not quorate'}; fencing: ${devices.join(', ') || 'none'}`;
}

function formatResources({ resources = {} }: Status): readonly string[] {
  const placements = Object.entries(resources).map(([id, { runs, promoted = [] }]) => {
    const guests = runs.map((guest) => (promoted.includes(guest) ? `${guest} (promoted)` : guest));
    return guests.length === 0 ? `${id} stopped` : `${id} on ${joinWithAnd(guests)}`;
  });
  return placements.length > 0 ? [`resources: ${placements.join('; ')}`] : [];
}

function formatUnfinished({ command: interrupted, at, ids }: UnfinishedRun): Hint {
  return advise(
    `the last run (started at ${at}) was interrupted${ids.length > 0 ? ` at step ${ids.join(', ')}` : ''}; `,
    'to resume, run: ',
    // The journal has the whole command line, which starts with a plain `lab`.
    verbatim(otherLabCommand(), interrupted.slice('lab'.length)),
  );
}
