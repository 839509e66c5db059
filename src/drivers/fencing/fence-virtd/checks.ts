import { brokenResult, type Problem, type DoctorCheck, createDoctorCheck, okResult } from '../../checks/check.ts';
import { keyMissingOnHostCause } from '../../checks/keys.ts';
import { multicastFencingChecks } from '../../checks/multicast.ts';
import { type LabOnHost, addressPlaceholder } from '../../../config/lab.ts';
import { decodeText } from '../../../model/change.ts';
import { readUnitState } from '../../../facts/unit-state.ts';
import { reconfigureDaemonFix } from '../diagnose-request.ts';
import { renderFenceVirtConf, parseFenceVirtSettings } from './fence-virt-conf.ts';
import { restartVirtdFix, virtdSystemctlFix, getVirtdUnitInfo } from './unit.ts';
import { advise, labUp, type Hint } from '../../../model/hint.ts';

/** Returns the `lab doctor` checks for fence_virtd. */
export const fenceVirtdChecks = (lab: LabOnHost): readonly DoctorCheck[] => [
  virtdConfigCheck(lab),
  virtdRunningCheck(lab),
  ...multicastFencingChecks(lab, restartVirtdFix(lab), getVirtdUnitInfo(lab).unit),
];

/** Checks that fence_virt.conf matches lab.yaml and that fence_virtd has loaded it. */
const virtdConfigCheck = (lab: LabOnHost): DoctorCheck =>
  createDoctorCheck('configuration', lab, async ({ host }) => {
    const { unit, conf: path } = getVirtdUnitInfo(lab);
    const [conf, { started, active }, confStat] = await Promise.all([
      host.readFile(path).then(decodeText),
      readUnitState(host, unit),
      host.stat(path),
    ]);
    const { name, fencing, network } = lab;
    if (conf === undefined) {
      const message = `fence_virtd is not set up on ${host.name}`;
      const fix = { message: 'set up fence_virtd', command: labUp };
      return brokenResult(`${path} does not exist`, { name: 'fence_virtd-not-set-up', message, fix });
    }
    const mismatch = findVirtdConfigMismatch(lab, conf);
    if (mismatch) return brokenResult(mismatch.message, mismatch);
    if (active === 'active' && (confStat?.modified ?? 0) > started) {
      const observed = `${path} was modified after fence_virtd started`;
      return brokenResult(observed, {
        name: 'daemon-stale',
        message: `${observed}, so the changes have not taken effect`,
        fix: restartVirtdFix(lab),
      });
    }
    return okResult(
      `multicast ${fencing.address}:${fencing.port} on ${network.bridge}`,
      `matches the fencing settings of lab "${name}"`,
    );
  });

/** The cause to report when each setting is wrong. */
const causesBySetting = {
  listener: { name: 'other-listener' },
  backend: { name: 'other-backend' },
  uri: { name: 'wrong-uri' },
  interface: { name: 'listens-elsewhere' },
  address: { name: 'address-differs' },
  port: { name: 'port-differs' },
  family: { name: 'wrong-family' },
  key_file: { name: 'key-path-differs' },
  hash: { name: 'hash-differs' },
  auth: { name: 'hash-differs' },
};

/** Returns the first mismatch between fence_virt.conf and lab.yaml, if any. */
export function findVirtdConfigMismatch(lab: LabOnHost, text: string): Problem | undefined {
  const actual = parseFenceVirtSettings(text);
  const desired = parseFenceVirtSettings(renderFenceVirtConf(lab));
  // uri1, uri2 and so on point to the other hosts. A URI cannot be checked if that host's address is unknown.
  const missingEntry = [...desired].find(
    ([name, uri]) => /^uri\d/.test(name) && !uri.includes(addressPlaceholder) && actual.get(name) !== uri,
  );
  if (missingEntry)
    return {
      name: 'other-host-missing',
      message:
        `fence_virtd on ${lab.host.name} is not configured to query ${missingEntry[1]}, ` +
        'so it reports the wrong power state for guests on the other host',
      fix: reconfigureDaemonFix,
    };
  const differing = Object.entries(causesBySetting).find(([name]) => actual.get(name) !== desired.get(name));
  if (!differing) return undefined;
  const [setting, cause] = differing;
  const actualValue = actual.get(setting) ?? '(none)';
  const desiredValue = desired.get(setting) ?? '(none)';
  const message = `fence_virtd is configured with ${setting} ${actualValue}, but the lab uses ${desiredValue}`;
  return { ...cause, message, fix: reconfigureDaemonFix };
}

const virtdRunningCheck = (lab: LabOnHost): DoctorCheck =>
  createDoctorCheck('fence_virtd', lab, async ({ host }) => {
    const { unit } = getVirtdUnitInfo(lab);
    const [{ active }, log, kernel, key] = await Promise.all([
      readUnitState(host, unit),
      host.read(['journalctl', '-u', unit, '-n', '30', '--no-pager']),
      host.read(['journalctl', '-k', '-n', '200', '-o', 'cat', '--no-pager']),
      host.stat(lab.fencing.key),
    ]);
    const lines = log.stdout.trimEnd().split('\n');
    const startIndex = lines.findLastIndex((line) => / systemd\[1\]: (Starting|Started) /.test(line));
    const linesSinceStart = lines.slice(Math.max(0, startIndex));
    // fence_virtd may stay active after logging this message, but it can no longer fence anything.
    if (active === 'active' && !linesSinceStart.at(-1)?.includes('Could not connect to any hypervisors'))
      return okResult('running');
    if (active === 'inactive') return brokenResult('inactive', stoppedCause(lab));
    // Each line includes the program name: `Nov 22 20:10:41 host stdbuf[431]: …`.
    const daemonLines = linesSinceStart.filter((line) => !line.includes(' systemd[1]: '));
    const reasons = (daemonLines.length > 0 ? daemonLines : linesSinceStart)
      .slice(-3)
      .map((line) => line.replace(/^.*?\]: /, ''));
    const selinux = /avc:\s+denied.*comm="?fence_virtd"?.*/.exec(kernel.stdout)?.[0];
    const cause =
      selinux === undefined ? diagnoseExit(lab, linesSinceStart.join('\n'), key !== undefined) : selinuxCause(lab);
    return brokenResult(`${active}; last log lines: ${selinux ?? reasons.join(' / ')}`, cause);
  });

const stoppedCause = (lab: LabOnHost): Problem => ({
  name: 'fence_virtd-stopped',
  message: `fence_virtd is not running on ${lab.host.name}`,
  fix: virtdSystemctlFix(lab, 'start', 'start fence_virtd'),
});

const selinuxCause = ({ host }: LabOnHost): Problem => ({
  name: 'selinux',
  message: 'SELinux is preventing fence_virtd from reading its files',
  fix: {
    message: 'restore the SELinux labels',
    command: 'restorecon -Rv /etc/cluster /etc/fence_virt.conf',
    where: host.name,
  },
});

/** Determines why fence_virtd exited despite a correct configuration. */
function diagnoseExit(lab: LabOnHost, log: string, hasKey: boolean): Problem {
  const { unit, conf } = getVirtdUnitInfo(lab);
  if (/Could not read key file/.test(log) || !hasKey) return keyMissingOnHostCause(lab);
  if (/Error parsing|open\/parse configuration/.test(log))
    return { name: 'configuration-unreadable', message: `fence_virtd cannot read ${conf}`, fix: reconfigureDaemonFix };
  if (/Could not connect to any hypervisors|Backend plugin libvirt failed/.test(log)) {
    // `lab doctor` checks libvirt first, so it must be responding by now.
    const message = 'fence_virtd exited because libvirt was unavailable; libvirt has since recovered';
    return { name: 'hypervisor-not-found', message, fix: restartVirtdFix(lab) };
  }
  const exitCause = (reason: string, message: Hint, command: string): Problem => ({
    name: 'fence_virtd-fails',
    message: `fence_virtd exited${reason}`,
    fix: { message, command, where: lab.host.name },
  });
  const { port } = lab.fencing;
  if (log.includes('already running'))
    return exitCause(
      ' because another instance is already running',
      advise('stop the other instance, then rerun ', labUp, '; to find that instance, run'),
      'pgrep -a fence_virtd',
    );
  if (log.includes('Address already in use'))
    return exitCause(
      ` because UDP port ${port} is in use`,
      advise('stop the process that is using the port, then rerun ', labUp, '; to find that process, run'),
      `ss -ulpn sport ${port}`,
    );
  if (log.includes('Could not find backend'))
    return exitCause(
      ' because its libvirt plugin is missing',
      advise('install the plugin (fence-virtd-libvirt on Fedora and RHEL) before rerunning ', labUp),
      'apt-get update && apt-get install --reinstall fence-virtd',
    );
  // systemd has already retried and given up, so another start would not help.
  if (log.includes('Start request repeated too quickly'))
    return exitCause(
      ' repeatedly',
      advise('fix the logged errors, then rerun ', labUp, '; for the full log, run'),
      `journalctl -u ${unit}`,
    );
  return { ...stoppedCause(lab), name: 'fence_virtd-fails', message: 'fence_virtd exited' };
}
