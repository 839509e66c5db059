import { type Problem, type DoctorCheck, joinNames, readFromAllGuests } from '../../../checks/check.ts';
import type { LabOnHost } from '../../../../config/lab.ts';
import type { HostReader } from '../../../../model/host.ts';
import { clusterRunningCheck, configInSyncCheck } from '../../checks.ts';
import { readPacemakerState } from '../crm-mon.ts';
import { decodeText } from '../../../../model/change.ts';
import type { HostReaders } from '../../../../model/step.ts';
import { renderCorosyncConf, corosyncPaths, mergeCorosyncConf } from '../cluster/corosync-conf.ts';
import { unitJournalArgv, readDiagnosticOutput } from '../../../../steps/diagnostics.ts';
import { advise, labRestart, labSsh, labUp } from '../../../../model/hint.ts';

/** Counts the peers that corosync can reach over any link. Undefined if it is not running or not using knet. */
async function readPeerCount(guest: HostReader): Promise<number | undefined> {
  const { stdout } = await guest.read(['corosync-cfgtool', '-s']);
  if (!stdout.includes('transport knet')) return undefined;
  return new Set([...stdout.matchAll(/nodeid:\s+(\d+):\s+connected$/gm)].map(([, id]) => id)).size;
}

async function detectPartition(lab: LabOnHost, readers: HostReaders): Promise<Problem | undefined> {
  const { answers } = await readFromAllGuests(lab, readers, readPeerCount);
  const running = answers.flatMap(({ guest, answer }) => (answer === undefined ? [] : { guest, peers: answer }));
  const [isolated] = running.filter(({ peers }) => peers < running.length - 1).sort((a, b) => a.peers - b.peers);
  if (!isolated) return undefined;
  const names = joinNames(running.map(({ guest }) => guest));
  return {
    name: 'nodes-partitioned',
    message: `corosync is running on ${names}, but ${isolated.guest.name} cannot reach all of its peers`,
    fix: {
      message:
        'make sure that no firewall rule or route blocks UDP port 5405 between the nodes, then restart the guests',
      command: labRestart,
    },
  };
}

/** Whether Pacemaker has failed so often that systemd no longer restarts it. */
async function hasHitRestartLimit(guest: HostReader): Promise<boolean> {
  const { stdout } = await guest.read(['systemctl', 'show', '-p', 'ActiveState', '-p', 'NRestarts', 'pacemaker']);
  return /^ActiveState=failed$/m.test(stdout) && /^NRestarts=[1-9]/m.test(stdout);
}

async function detectCrashLoop(lab: LabOnHost, readers: HostReaders): Promise<Problem | undefined> {
  const { answers } = await readFromAllGuests(lab, readers, hasHitRestartLimit);
  const guest = answers.find(({ answer }) => answer)?.guest.name;
  if (guest === undefined) return undefined;
  const errors = await readDiagnosticOutput(readers.on(guest), unitJournalArgv('pacemaker'), (line) =>
    /error:|crit:/.test(line),
  );
  return {
    name: 'pacemaker-fails',
    message: [
      `Pacemaker failed repeatedly on ${guest}, and systemd has stopped restarting it`,
      ...errors.slice(1, 3),
    ].join(';'),
    fix: {
      message: advise('check the log and fix the cause before rerunning ', labUp),
      command: labSsh(guest, 'journalctl', '-n', '30', '-u', 'pacemaker'),
    },
  };
}

/** Wraps a check so that a failure reports a more specific cause where one can be found. */
const refineCheck = (
  { layer, run }: DoctorCheck,
  findSpecificCause: (readers: HostReaders) => Promise<Problem | undefined>,
): DoctorCheck => ({
  layer,
  async run(readers) {
    const finding = await run(readers);
    return finding.state === 'broken'
      ? { ...finding, cause: (await findSpecificCause(readers)) ?? finding.cause }
      : finding;
  },
});

/** Checks that the cluster is running on all nodes, and detects problems that starting them would not fix. */
export const pacemakerRunningCheck = (lab: LabOnHost): DoctorCheck =>
  refineCheck(
    clusterRunningCheck(lab, readPacemakerState),
    async (readers) => (await detectCrashLoop(lab, readers)) ?? detectPartition(lab, readers),
  );

/** Checks that all nodes have the same corosync.conf and key. */
export function corosyncFilesInSyncCheck(lab: LabOnHost): DoctorCheck {
  const { conf, key } = corosyncPaths;
  const restartFix = {
    message: 'restart the guests to rewrite the corosync configuration and key',
    command: labRestart,
  };
  return refineCheck(configInSyncCheck(lab, [conf, key], restartFix), async (readers) => {
    const { answers } = await readFromAllGuests(
      lab,
      readers,
      async (guest) => decodeText(await guest.readFile(conf)) ?? '',
    );
    const [first] = answers;
    const other = answers.find(({ answer }) => answer !== first?.answer)?.guest.name;
    // `lab up` preserves manual edits, so it cannot bring these files back in sync.
    const hasManagedSettings = answers.every(
      ({ answer }) => mergeCorosyncConf(answer, renderCorosyncConf(lab)) === answer,
    );
    if (!first || other === undefined || !hasManagedSettings) return undefined;
    const where = first.guest.name;
    return {
      name: 'cluster-configuration-differs',
      message: `${conf} was edited manually and now differs between ${other} and ${where}`,
      fix: {
        message: `copy the correct file to the other guest; if ${where}'s copy is correct, run`,
        command: `scp ${conf} ${other}:${conf}`,
        where,
      },
    };
  });
}
