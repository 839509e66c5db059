import type { BootReport } from '../../checks/addresses.ts';
import { readLoadFactor, readEpochSeconds } from '../../../facts/machine.ts';
import { hasCountedOomKill } from '../../../facts/oom-kills.ts';
import type { Guest } from '../../../config/lab.ts';
import { decodeText } from '../../../model/change.ts';
import type { HostReader } from '../../../model/host.ts';
import { getContainerCgroupPath, getContainerUnitName } from './programs.ts';
import { cgroupsV1Path } from './limits.ts';

/** Reads a property of the unit that runs a container. */
const readUnitProperty = async (host: HostReader, { name }: Guest, property: string) =>
  (await host.read(['systemctl', 'show', '--value', '-p', property, getContainerUnitName(name)])).stdout.trim();

/**
 * Whether a container's processes are frozen (cgroup.freeze in the kernel's cgroup-v2.rst). Reads the cgroup
 * directly, because systemd 252 reports about 1 in 30 frozen units as `running`.
 */
export async function isContainerFrozen(host: HostReader, name: string): Promise<boolean> {
  const path = `${getContainerCgroupPath(name)}/cgroup.freeze`;
  return decodeText(await host.readFile(path)) === '1\n';
}

/**
 * Reads whether the kernel has killed a container's process for lack of memory since its last clean shutdown. The
 * container's own /proc/vmstat would count the kills on the whole machine.
 * @returns undefined if the container has no memory cgroup
 */
export async function hasContainerOomKill(
  host: HostReader,
  { name }: Pick<Guest, 'name'>,
): Promise<boolean | undefined> {
  const [v2, v1, earlierBoot] = await Promise.all([
    hasCountedOomKill(host, `${getContainerCgroupPath(name)}/memory.events`),
    hasCountedOomKill(host, `${cgroupsV1Path}/memory/${name}/memory.oom_control`),
    // Written by record-oom-kill.sh.
    host.stat(`/run/cluster-lab/${name}.oom`),
  ]);
  return earlierBoot ? true : (v2 ?? v1);
}

/**
 * Runs systemctl(1) in a container. It is entered from the host, because its network may be down.
 * @returns the output, which is empty if systemd does not respond
 */
async function querySystemd(host: HostReader, guest: Guest, ...args: readonly string[]): Promise<string> {
  // The unit's main process is unshare(1), whose child is the container's systemd.
  const child = await host.read(['pgrep', '-P', await readUnitProperty(host, guest, 'MainPID')]);
  const leader = child.stdout.trim();
  if (!/^\d+$/.test(leader)) return '';
  const enter = ['timeout', '10', 'nsenter', '--target', leader, '--mount', '--pid'] as const;
  return (await host.read([...enter, 'systemctl', ...args])).stdout.trim();
}

/** Whether a process is over a minute old (longer on a very busy host). Containers normally boot in seconds. */
async function isOverdue(host: HostReader, pid: string): Promise<boolean> {
  // A /proc directory is never older than its process.
  const [found, now, load] = await Promise.all([
    host.stat(`/proc/${pid}`),
    readEpochSeconds(host),
    readLoadFactor(host),
  ]);
  return found !== undefined && now - found.modified > Math.max(60, 10 * load);
}

/** Queries a container's systemd about a boot that may have failed. */
export async function readContainerBootReport(host: HostReader, guest: Guest): Promise<BootReport> {
  if ((await readUnitProperty(host, guest, 'ActiveState')) === 'failed')
    return {
      hasFailed: true,
      message: `systemd exited with status ${await readUnitProperty(host, guest, 'ExecMainStatus')}`,
    };
  // Each line starts with a unit name.
  const listUnits = async (state: string) =>
    (await querySystemd(host, guest, 'list-units', '--plain', '--no-legend', `--state=${state}`)).match(/^\S+/gm);
  const [mainPid, state, failed, starting] = await Promise.all([
    readUnitProperty(host, guest, 'MainPID'),
    querySystemd(host, guest, 'is-system-running'),
    listUnits('failed'),
    listUnits('activating'),
  ]);
  // Journal lines include the program name: `Dec 31 11:02:03 molly mount[31]: …`.
  const status = failed ? await querySystemd(host, guest, 'status', '--full', '--', failed[0]) : '';
  const lastLogLine = status.match(/(?<= (?!systemd\[)\S+\[\d+\]: )\S.*/g)?.slice(-1) ?? [];
  const details = [
    ...(failed ? [`failed units: ${failed.join(', ')}`] : []),
    ...lastLogLine,
    ...(starting ? [`units still starting: ${starting.join(', ')}`] : []),
  ];
  return {
    hasBooted: ['running', 'degraded'].includes(state),
    hasFailed: state !== 'stopping' && (await isOverdue(host, mainPid)),
    message: details.join('; ') || undefined,
  };
}
