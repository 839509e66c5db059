import { expect, test } from 'vitest';
import { scopeLabToHost } from '../../../../src/config/lab.ts';
import { containerDriver } from '../../../../src/drivers/hypervisors/container/index.ts';
import {
  haltFirmwareFile,
  type listContainerRuntimeFiles,
} from '../../../../src/drivers/hypervisors/container/programs.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';
import type { HostReaders } from '../../../../src/model/step.ts';

const lab = parseLab('hypervisor: container\nguests: {molly: {}, frederick: {}}', 'lab.yaml');

/** Returns what `lab up` reports on a host with the given cgroup v2 and v1 controllers. */
async function planLimitWarnings(
  v2: string,
  v1: readonly string[],
  installed: ReturnType<typeof listContainerRuntimeFiles> = [],
) {
  const files = [{ path: '/sys/fs/cgroup/cgroup.controllers', bytes: Buffer.from(`${v2}\n`) }, ...installed];
  const host = {
    readFile: async (path: string) => files.find((file) => file.path === path)?.bytes,
    stat: async () => undefined,
    list: async () => v1,
    read: async () => ({ code: 0, stdout: '', stderr: '' }),
  };
  const step = containerDriver.ensurePackages('Install', [], scopeLabToHost(lab));
  const changes = await step.plan({ host } as unknown as HostReaders);
  return changes.flatMap((change) => ('notice' in change ? (change.notice ?? []) : []));
}

test('does not warn if the controllers exist in either cgroup version', async () => {
  expect(await planLimitWarnings('cpu memory pids', [])).toEqual([]);
  expect(await planLimitWarnings('hugetlb', ['memory', 'pids'])).toEqual([]);
});

test('reports the limits that cannot be enforced', async () => {
  expect(await planLimitWarnings('hugetlb', [])).toEqual([
    expect.stringContaining('cannot limit container memory and processes because'),
  ]);
  expect(await planLimitWarnings('pids', [])).toEqual([
    expect.stringContaining('cannot limit container memory because'),
  ]);
});

test('does not repeat the warning when updating the runtime files', async () => {
  expect(await planLimitWarnings('hugetlb', [], [haltFirmwareFile])).toEqual([]);
});
