import { availableMemory } from '../../../facts/machine.ts';
import { textOf } from '../../../model/change.ts';
import type { Reader } from '../../../model/host.ts';

/** In MiB. So much of its available memory stays with dom0, for its page cache and the QEMU of each guest. */
const reserve = 512;

/**
 * Whether `xl create` takes missing memory from dom0. By default it does, unless Xen was started with dom0_mem
 * (xl.conf(5), autoballoon).
 * @param conf the text of xl.conf
 * @param info the output of `xl info`
 */
export function balloons(conf: string, info: string): boolean {
  const setting = [...conf.matchAll(/^\s*autoballoon\s*=\s*["']?(\w+)/gm)].at(-1)?.[1] ?? 'auto';
  if (setting === 'auto') return !/^xen_commandline\s*:.*\bdom0_mem=/m.test(info);
  return setting === 'on' || setting === '1';
}

/** The MiB by which dom0 can shrink for new guests. */
export async function spareMemoryOfDom0(dom0: Reader): Promise<number> {
  const [conf, info, available] = await Promise.all([
    dom0.readFile('/etc/xen/xl.conf'),
    dom0.read(['xl', 'info']),
    availableMemory(dom0),
  ]);
  return balloons(textOf(conf) ?? '', info.stdout) && available > reserve ? available - reserve : 0;
}
