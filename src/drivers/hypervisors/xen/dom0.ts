import {
  brokenResult,
  type Problem,
  createRerunChaptersFix,
  type DoctorCheck,
  formatFixHint,
  okResult,
} from '../../checks/check.ts';
import { hostReachableCheck } from '../../checks/addresses.ts';
import { xenCapabilitiesPath, readDom0State } from '../../../facts/dom0.ts';
import type { LabOnHost } from '../../../config/lab.ts';
import { LabError, RefusedError } from '../../../model/errors.ts';
import type { Argv, HostReader } from '../../../model/host.ts';
import { command, decodeText } from '../../../model/change.ts';
import type { Task } from '../../../model/step.ts';
import { chapterIds } from '../../../model/ids.ts';
import { task } from '../../../steps/task.ts';
import { unitJournalArgv, diagnoseWith } from '../../../steps/diagnostics.ts';
import { xenConfigDirectoryPath } from './domain-configs.ts';
import { labCommand } from '../../../model/hint.ts';

export const xenHostDefaults = {
  name: 'dom0',
  domainFiles: xenConfigDirectoryPath,
  consoles: '/var/log/xen/console',
  disks: 'xvd',
  // The cookbook's token timeout: the milliseconds until an unresponsive node is declared dead.
  token: 21_000,
} as const;

/** The init script that starts the Xen services on Debian. Other distributions use different names. */
const initScript = '/etc/init.d/xen';

/** systemd generates the unit from the init script at boot, but may time out on a very slow machine. */
const startServices = [command(['systemctl', 'daemon-reload']), command(['systemctl', 'start', 'xen'])];

async function detectDom0Problem(host: HostReader): Promise<Problem | undefined> {
  const state = await readDom0State(host);
  if (state === 'ready') return undefined;
  if (state === 'without services') {
    const message =
      `${host.name} is a Xen dom0, ` + `but its Xen services are not running (${xenCapabilitiesPath} is missing)`;
    const fix = (await host.stat(initScript))
      ? createRerunChaptersFix('start the Xen services', chapterIds.prerequisites)
      : { message: 'start the Xen services', command: 'service xencommons start', where: host.name };
    return { name: 'xen-not-started', message, fix };
  }
  const fix = {
    message: 'boot the host under Xen, use KVM (--hypervisor kvm), or use a sandbox',
    command: labCommand('up', '--host', 'sandbox'),
  };
  const message = `${host.name} is not a Xen dom0: ${xenCapabilitiesPath} does not contain "control_d"`;
  return { name: 'no-dom0', message, fix };
}

/**
 * Checks that the host is a dom0, and starts the Xen services if they did not start at boot.
 * @param assertSupported - throws if the toolstack cannot work on this dom0
 */
export function ensureDom0Ready(assertSupported?: (host: HostReader) => Promise<void>): Task {
  const waitPolicy = { timeoutMs: 60_000, diagnose: diagnoseWith(unitJournalArgv('xen')) };
  return task({ title: 'Check that the host is a Xen dom0', waitPolicy, invalidatesPlan: true }, async ({ host }) => {
    const cause = await detectDom0Problem(host);
    if (cause?.fix.chapters) return startServices;
    if (cause) throw new RefusedError(cause.message, formatFixHint(cause.fix));
    await assertSupported?.(host);
    return [];
  });
}

/** Platforms whose management daemon owns all domains. Each is detected by a file or by its os-release ID. */
const appliances = [
  {
    name: 'XCP-ng or XenServer',
    owner: 'xapi',
    file: '/etc/xensource-inventory',
    id: /xenenterprise|xcp-ng|xenserver/,
  },
  { name: 'Qubes OS', owner: 'qubesd', file: '/etc/qubes-release', id: /qubes/ },
  { name: 'Oracle VM', owner: 'ovs-agent', file: '/etc/ovs-release', id: /ovs/ },
];

/** @throws LabError if the host runs a platform that manages all domains itself */
export async function assertNotXenAppliance(host: HostReader): Promise<void> {
  const [release, ...files] = await Promise.all([
    host.readFile('/etc/os-release'),
    ...appliances.map(({ file }) => host.stat(file)),
  ]);
  const id = /^ID=(.*)/m.exec(decodeText(release) ?? '')?.[1] ?? '';
  const found = appliances.find((appliance, n) => files[n] !== undefined || appliance.id.test(id));
  if (!found) return;
  throw new LabError(
    `cannot create guests on ${host.name}: it runs ${found.name}, where all domains are managed by ${found.owner}`,
    'run lab inside a VM on that host',
  );
}

export const dom0ReachableCheck = (lab: LabOnHost): DoctorCheck =>
  hostReachableCheck(lab, async (host) => {
    const cause = await detectDom0Problem(host);
    return cause
      ? brokenResult(`reachable, but ${cause.message}`, cause)
      : okResult('reachable, running as a Xen dom0');
  });

/**
 * Reads the host memory available to guests. Returns NaN if xl or xm is not installed, which the step that checks
 * the tools reports.
 * @param info - `xl info` or `xm info`
 * @throws LabError if the command does not print free_memory
 */
export async function readXenFreeMemoryMiB(host: HostReader, info: Argv): Promise<number> {
  const { code, stdout, stderr } = await host.read(info);
  const free = /^free_memory\s*:\s*(\d+)\s*$/m.exec(stdout)?.[1];
  if (free === undefined && code !== 127) {
    const reason = code === 0 ? 'the output has no free_memory field' : `exit code ${code}: ${stderr.trim()}`;
    throw new LabError(
      `${info.join(' ')} failed: ${reason}`,
      'run the command manually to check that the host is a dom0 and its Xen tools work',
    );
  }
  return Number(free);
}
