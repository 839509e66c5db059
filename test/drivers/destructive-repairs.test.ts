import { describe, expect, test } from 'vitest';
import type { Disk } from '../../src/config/lab.ts';
import { getHostPaths } from '../../src/config/paths.ts';
import { ensureQdiskInitialised } from '../../src/drivers/clusters/cman/quorum-disk.ts';
import { ensureUnusedRootfsRemoved } from '../../src/drivers/hypervisors/container/rootfs.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { $, describeChange } from '../../src/model/change.ts';
import type { Argv, CommandResult, HostReader } from '../../src/model/host.ts';
import type { Task } from '../../src/model/step.ts';
import { getParentDirectory } from '../../src/steps/ownership.ts';

/* A destructive repair needs positive evidence. A failed read is not evidence. For KVM, see accelerator.test.ts. */

const lab = parseLab('hypervisor: container\nguests: [molly]', 'lab.yaml');

/** Plans a task on a host with the given command results, by program, and directory listings. */
async function plan(
  work: Task,
  results: Readonly<Record<string, Partial<CommandResult>>>,
  listings: Readonly<Record<string, readonly string[]>> = {},
) {
  const host = {
    name: 'molly',
    read: async ([program]: Argv) => ({ code: 0, stdout: '', stderr: '', ...results[program] }),
    list: async (path: string) => listings[path],
  } as unknown as HostReader;
  return (await work.plan({ host, on: () => host })).map(describeChange);
}

describe('the lab’s own quorum disk', () => {
  const work = ensureQdiskInitialised('molly', lab, { device: 'xvdb' } as Disk, $`mkqdisk -c /dev/xvdb`);
  const mkqdisk = { stdout: `/dev/xvdb:\n\tLabel: ${lab.name}\n` };

  test('is initialised again if its last block is blank', async () => {
    expect(await plan(work, { mkqdisk, od: { stdout: ' 00 00 00 00\n' } })).toHaveLength(1);
  });

  test('is not overwritten if its last block cannot be read', async () => {
    const od = { code: 1, stderr: 'od: /dev/xvdb: read error: Input/output error\n' };

    await expect(plan(work, { mkqdisk, od })).rejects.toThrow('cannot determine the contents of /dev/xvdb: od: ');
  });
});

describe('an OS image that no guest uses', () => {
  const work = ensureUnusedRootfsRemoved(lab);
  const { snapshots } = getHostPaths(lab);
  const directory = getParentDirectory(lab.image.path);
  const listings = {
    [directory]: ['@oci-old'],
    [snapshots]: ['clean'],
    [`${snapshots}/clean`]: ['molly.host', 'molly.tar'],
  };

  test.each([
    ['is removed if the snapshots use another image', { stdout: '/other\n' }, [`rm -rf ${directory}/@oci-old`]],
    ['is kept if a snapshot uses it', { stdout: `${directory}/@oci-old\n` }, []],
    ['is kept if a snapshot’s link cannot be read', { code: 1 }, []],
  ])('%s', async (_, readlink, changes) => {
    expect(await plan(work, { readlink }, listings)).toEqual(changes);
  });
});
