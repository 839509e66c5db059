import { decodeText } from '../../../model/change.ts';
import type { HostReader } from '../../../model/host.ts';

/** Where a sandbox host mounts the cgroup v1 controllers that it may use (hosts/namespaces/boot.pl). */
export const cgroupsV1Path = '/run/cgroups-v1';

/** The controllers that run-with-limits.sh needs, and what each one limits. */
const limits = [
  { controller: 'memory', what: 'memory' },
  { controller: 'pids', what: 'processes' },
];

/** Returns a warning about limits that cannot be enforced. Undefined if all can be, or the host is not up yet. */
export async function readCgroupLimitsWarning(
  host: Pick<HostReader, 'readFile' | 'list'>,
): Promise<string | undefined> {
  const [v2, v1 = []] = await Promise.all([
    host.readFile('/sys/fs/cgroup/cgroup.controllers'),
    host.list(cgroupsV1Path),
  ]);
  if (v2 === undefined) return undefined;
  const controllers = [...decodeText(v2).split(/\s+/), ...v1];
  const missing = limits.filter(({ controller }) => !controllers.includes(controller));
  if (missing.length === 0) return undefined;
  const what = missing.map((limit) => limit.what).join(' and ');
  const names = missing.map(({ controller }) => controller).join(' or ');
  const reason = `no ${names} cgroup controller is available`;
  return `cannot limit container ${what} because ${reason}; the guests will run without these limits`;
}
