import type { Guest } from '../../../lab/lab.ts';
import type { Reader } from '../../../model/host.ts';
import { unitOf } from './programs.ts';

/** Whether the systemd of a container has finished its boot. lab asks it from the host, because the container may have no network. */
export async function containerHasBooted(host: Reader, { name }: Guest): Promise<boolean> {
  const main = await host.read(['systemctl', 'show', '--value', '-p', 'MainPID', unitOf(name)]);
  // The main process of the container's unit is unshare(1). Its child is the systemd of the container.
  const child = await host.read(['pgrep', '-P', main.stdout.trim()]);
  const leader = child.stdout.trim();
  if (!/^\d+$/.test(leader)) return false;
  const enter = ['timeout', '10', 'nsenter', '--target', leader, '--mount', '--pid'] as const;
  const { stdout } = await host.read([...enter, 'systemctl', 'is-system-running']);
  return ['running', 'degraded'].includes(stdout.trim());
}
