import { randomUUID } from 'node:crypto';
import { chapterIds } from '../../../../recipes/ids.ts';
import { type Slot, step } from '../../../steps/step.ts';
import type { Readers, Step, Trial } from '../../../model/step.ts';
import { fenceVirtdChecks } from './checks.ts';
import { fenceVirtConf } from './fence-virt-conf.ts';
import { chaptersAgain } from '../../../doctor/checks/check.ts';
import { markLine } from '../../../formats/seal.ts';
import { command, textOf } from '../../../model/change.ts';
import type { LabOnHost } from '../../../config/lab.ts';
import { missingOwnFile, ownFile } from '../../../steps/own-file.ts';
import { wasLine } from '../../../steps/own-services.ts';
import { unitState } from '../../../facts/unit-state.ts';
import { service } from '../../../steps/service.ts';
import { type Daemon, deniedCause, isDenied } from '../causes.ts';
import { fenceXvm, request, runFenceXvm, says, xvmAgent } from '../fence-xvm.ts';
import { agentFor, type FencingDriver, type Pair } from '../fencing-driver.ts';
import { nullRequest, nullTest, pathTrial, transcriptOf } from '../null-test.ts';
import { restartVirtd, followLog, virtdOf } from './unit.ts';

/**
 * Whether fence_virtd was active or inactive before lab changed it. lab's drop-in for the unit records this.
 * Without a drop-in, the present state counts.
 */
const stateBefore = (dropIn: string | undefined, active: string) =>
  /^# \S+ was (active|inactive) before\.$/m.exec(dropIn ?? '')?.[1] ??
  (['active', 'activating'].includes(active) ? 'active' : 'inactive');

export const daemon: Daemon = {
  name: 'fence_virtd',
  reinstall: 'apt-get update && apt-get install --reinstall fence-virt',
  again: restartVirtd,
  silent: {
    name: 'log-silent',
    says: 'fencing does not work, and fence_virtd does not log requests, so lab cannot tell why',
    cure: chaptersAgain('let fence_virtd log its requests, then run lab doctor again', chapterIds.fencingHost),
  },
};

/** The fencing driver for today's systems: fence_virtd, which uses libvirt. */
export const fenceVirtd: FencingDriver = {
  name: daemon.name,
  says,
  // systemctl prints the process id 0 if the daemon does not run.
  daemonPid: (lab) => `systemctl show --value -p MainPID ${virtdOf(lab).unit} | grep -v '^0$'`,
  stacks: ['pacemaker', 'none'],
  agents: (lab) => [agentFor(lab, xvmAgent)],
  // `elsewhere`: the program, and its packages in Fedora, openSUSE and Arch Linux ('' if there is none).
  packages: [
    { name: 'fence-virt', elsewhere: ['/usr/sbin/fence_xvm', 'fence-virt', '', ''] },
    {
      name: 'fence-virtd',
      elsewhere: ['/usr/sbin/fence_virtd', 'fence-virtd fence-virtd-libvirt fence-virtd-multicast', '', ''],
    },
  ],
  claims: ({ fencing: { port } }) => [
    { what: `the port ${port} of fence_virtd`, instead: (port) => ({ fencing: { port } }) },
  ],
  files: (lab) => [virtdOf(lab).conf, virtdOf(lab).unitFile],
  steps: (lab) => ({
    configuration: (slot) => configured(slot, lab),
    unit: (slot) => logsRequests(slot, lab),
    service: (slot) => started(slot, lab),
  }),
  checks: fenceVirtdChecks,
  request,
  run: runFenceXvm,
  powersOn: true,

  /**
   * fence_virtd answers a null request even if it does not know the guest or would refuse to fence it.
   * So lab also asks for the status.
   */
  async test(lab, on, pair) {
    const { from, at } = pair;
    const hosts = lab.hosts.map(({ name }) => on(name));
    const readLog = await followLog(hosts, lab);
    const tested = await nullTest(daemon, lab, on, pair, readLog);
    if (tested.cause) return tested;
    const status = await runFenceXvm(on(from.name), request(lab, at, 'status'));
    const { code, stdout: output } = status;
    const cause = isDenied({ output, code }) ? deniedCause(from) : code === 0 ? undefined : notListed(at.name);
    return { cause, transcript: [...tested.transcript, ...transcriptOf(from.name, status)] };
  },
  trials: {
    trial(slot, lab, pair) {
      // The result does not depend on the unit file, so a change of that file does not repeat the trials.
      const files = () => [virtdOf(lab).conf];
      const trial = pathTrial(slot, lab, pair, { ...fenceVirtd, files, request: nullRequest(lab, pair) });
      return { ...trial, basis: (readers) => whileAnswered(trial, readers, lab, pair) };
    },
  },
};

/**
 * The basis of a trial, as long as fence_virtd answers the guest.
 * Otherwise a random text, so that the trial runs again and finds the cause.
 * No file shows a new rule of a firewall, or a daemon that hangs. An answer takes 10 ms in a container.
 */
async function whileAnswered(trial: Trial, readers: Readers, lab: LabOnHost, { at }: Pair): Promise<string> {
  // Each guest asks about another one, because fence_virtd drops the second of two equal requests from the
  // same microsecond.
  const asked = readers.host.read(['timeout', '10', ...fenceXvm(lab, '-o', 'status', '-H', at.name)]);
  const [basis, { code }] = await Promise.all([trial.basis(readers), asked]);
  // The exit code is 2 if the other guest is off.
  return code === 0 || code === 2 ? basis : randomUUID();
}

const notListed = (guest: string) => ({
  name: 'not-listed',
  says: `fence_virtd does not know that ${guest} runs`,
  cure: chaptersAgain('define and start the guests in libvirt', chapterIds.boot, chapterIds.fencingHost),
});

function configured(slot: Slot, lab: LabOnHost): Step {
  const virtd = virtdOf(lab);
  return ownFile({ ...slot, title: `Write ${virtd.conf}` }, lab, {
    path: virtd.conf,
    mode: 0o600,
    // lab may replace the file from this Debian package, if nobody has changed it.
    broughtBy: 'fence-virtd',
    text: `${markLine(lab.name)}\n${fenceVirtConf(lab)}`,
    instead: 'choose another port in lab.yaml (fencing: {port: 1230})',
  });
}

function logsRequests(slot: Slot, lab: LabOnHost): Step {
  const virtd = virtdOf(lab);
  // Repeat once, because systemd may notice late that the unit file has changed.
  const settle = { timeoutMs: 30_000, repeats: 1, hint: `look at: systemctl show ${virtd.unit}` };
  const title = `Let ${virtd.unit} log its requests`;
  return step({ ...slot, title, settle }, async (readers) => {
    const path = virtd.unitFile;
    const [bytes, now] = await Promise.all([readers.host.readFile(path), unitState(readers.host, virtd.unit)]);
    const was = wasLine(virtd.unit, stateBefore(textOf(bytes), now.active));
    const text = `${markLine(lab.name)}\n${was}${virtd.unitText}`;
    const missing = await missingOwnFile(readers, lab, { path, mode: 0o644, text });
    // After a change, systemd must read the unit file again, but only if it has the unit in memory.
    const reload = missing.length > 0 ? now.inMemory : now.reload;
    return reload ? [...missing, command(['systemctl', 'daemon-reload'])] : missing;
  });
}

function started(slot: Slot, lab: LabOnHost): Step {
  const { unit, conf, unitFile } = virtdOf(lab);
  const settle = { timeoutMs: 30_000, hint: `look at: ${slot.on}# journalctl -u ${unit}` };
  return service(
    { ...slot, title: `Start ${unit}`, settle },
    { unit, running: true, staleAfter: [conf, unitFile, lab.fencing.key] },
  );
}
