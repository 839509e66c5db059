import { decodeText } from '../../../model/change.ts';
import type { HostReader } from '../../../model/host.ts';
import { readXmDomainTable } from './xm-list.ts';

/** Parses dom0-min-mem, in MiB (xend-config.sxp(5)). xend uses the first value, and 0 if there is none. */
export const parseDom0MinimumMiB = (config: string): number =>
  Number(/^\s*\(\s*dom0-min-mem\s+(\d+)\s*\)/m.exec(config)?.[1] ?? 0);

/**
 * Reads how much memory xend can take from dom0 for new guests. It shrinks dom0 down to dom0-min-mem, and not at all
 * if that is 0 (xend/balloon.py in Xen 3.0.3 and 3.1).
 */
export async function readXendSpareMemoryMiB(dom0: HostReader): Promise<number> {
  const [config, rows] = await Promise.all([dom0.readFile('/etc/xen/xend-config.sxp'), readXmDomainTable(dom0)]);
  const minimumMiB = parseDom0MinimumMiB(decodeText(config) ?? '');
  const size = rows.find(({ id }) => id === 0);
  return minimumMiB > 0 && size ? Math.max(0, size.memoryMiB - minimumMiB) : 0;
}
