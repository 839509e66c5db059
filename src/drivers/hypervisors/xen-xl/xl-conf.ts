import { readAvailableMemoryMiB } from '../../../facts/machine.ts';
import { inspectDomainFile } from '../../../formats/domain-file.ts';
import { decodeText } from '../../../model/change.ts';
import { RefusedError } from '../../../model/errors.ts';
import type { HostReader } from '../../../model/host.ts';

/* The xl.conf(5) settings that lab reads. docs/guides/xen-dom0.md lists every key that affects the guests. */

const xlConfPath = '/etc/xen/xl.conf';

/**
 * Returns a key's value. xl.conf has the syntax of a domain config file. If it has an error, xl itself fails and
 * says where.
 */
const parseSetting = (conf: string, key: string) =>
  inspectDomainFile(conf, xlConfPath).entries.get(key)?.value?.toString();

/** @throws RefusedError if xl.conf has an unusable value that no domain config file or xl option can override */
export async function assertSupportedXlConf(dom0: HostReader): Promise<void> {
  if (parseSetting(decodeText(await dom0.readFile(xlConfPath)) ?? '', 'output_format') !== 'sxp') return;
  throw new RefusedError(
    `${xlConfPath} on ${dom0.name} sets output_format="sxp", so xl cannot report which disks other domains are using`,
    'remove output_format from xl.conf',
  );
}

/** The available memory that dom0 keeps for its page cache and the guests' QEMU processes. */
const dom0ReserveMiB = 512;

/**
 * Whether `xl create` reclaims memory from dom0 when needed. It does by default, unless Xen was booted with
 * dom0_mem (xl.conf(5), autoballoon).
 * @param conf - the content of xl.conf
 * @param info - the output of `xl info`
 */
export function isAutoballoonEnabled(conf: string, info: string): boolean {
  const setting = parseSetting(conf, 'autoballoon') ?? 'auto';
  if (setting === 'auto') return !/^xen_commandline\s*:.*\bdom0_mem=/m.test(info);
  return setting === 'on' || setting === '1';
}

/** Reads how much memory dom0 can release for new guests. */
export async function readDom0SpareMemoryMiB(dom0: HostReader): Promise<number> {
  const [conf, info, available] = await Promise.all([
    dom0.readFile(xlConfPath),
    dom0.read(['xl', 'info']),
    readAvailableMemoryMiB(dom0),
  ]);
  return isAutoballoonEnabled(decodeText(conf) ?? '', info.stdout) && available > dom0ReserveMiB
    ? available - dom0ReserveMiB
    : 0;
}
