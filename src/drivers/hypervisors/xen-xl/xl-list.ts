import * as z from 'zod';
import { LabError } from '../../../model/errors.ts';
import type { HostReader } from '../../../model/host.ts';
import { beingCreatedState } from '../hypervisor-driver.ts';
import { type DomainRow, parseDomainTable } from '../xen/domain-table.ts';

/** The `xl list -l` fields that lab uses (libxl_types.idl). xl omits fields that have their default value. */
const longListSchema = z.array(
  z.object({
    domid: z.number(),
    config: z.object({
      c_info: z.object({ name: z.string().default(''), uuid: z.string().optional() }),
      b_info: z.object({ max_memkb: z.number().optional(), max_vcpus: z.number().optional() }).default({}),
      disks: z.array(z.object({ pdev_path: z.string().default(''), vdev: z.string().default('') })).default([]),
      nics: z.array(z.object({ mac: z.string().default(''), bridge: z.string().default('') })).default([]),
    }),
  }),
);

/** Parses the running domains, except dom0, from `xl list -l`. Returns undefined if the output is malformed. */
export function parseXlLongList(stdout: string) {
  let json: unknown;
  try {
    json = JSON.parse(stdout);
  } catch {
    return undefined;
  }
  const guests = longListSchema.safeParse(json).data?.filter(({ domid }) => domid !== 0);
  return guests?.map(({ config: { c_info, b_info, disks, nics } }) => ({
    ...c_info,
    memoryMiB: b_info.max_memkb === undefined ? undefined : b_info.max_memkb / 1024,
    vcpus: b_info.max_vcpus,
    interfaces: nics,
    macs: nics.map(({ mac }) => mac),
    disks: disks.map(({ pdev_path }) => pdev_path),
    devices: disks.map(({ vdev, pdev_path }) => ({ device: vdev, path: pdev_path })),
  }));
}

/**
 * Parses the table from `xl list`. `xl create` keeps a domain paused while building it, so a domain that has never
 * run must not be unpaused.
 * @returns undefined if the output is malformed
 */
export const parseXlList = (stdout: string): readonly DomainRow[] | undefined =>
  parseDomainTable(stdout)?.map((row) =>
    row.flags === '--p---' && row.cpuSeconds === 0 ? { ...row, state: beingCreatedState } : row,
  );

/**
 * Runs `xl list` and parses its output.
 * @throws LabError if xl fails, because an empty list would imply that no domains are running
 */
async function runXlList<T>(
  dom0: HostReader,
  options: readonly string[],
  parse: (stdout: string) => readonly T[] | undefined,
): Promise<readonly T[]> {
  const { argv, code, stdout, stderr } = await dom0.read(['xl', 'list', ...options]);
  // `lab destroy --name` assumes xl if the saved lab.yaml is gone, even on a dom0 that only has xm.
  if (code === 127 && (await dom0.read(['which', 'xm'])).code === 0) return [];
  const found = code === 0 ? parse(stdout) : undefined;
  if (found !== undefined) return found;
  const reason = stderr.trim() || (code === 0 ? 'cannot parse the output' : `exit code ${code}`);
  throw new LabError(
    `on ${dom0.name}: ${argv.join(' ')} failed: ${reason}`,
    'check that the Xen tools work on the host: xl info',
  );
}

/** @throws LabError */
export const readXlDomains = (dom0: HostReader) => runXlList(dom0, ['-l'], parseXlLongList);

/** @throws LabError */
export const readXlDomainTable = (dom0: HostReader) => runXlList(dom0, [], parseXlList);
