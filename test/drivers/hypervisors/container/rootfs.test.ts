import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { getPrimaryGuest } from '../../../../src/config/lab.ts';
import { ensureRootfsLinked, getContainerDirectory } from '../../../../src/drivers/hypervisors/container/rootfs.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';
import { applyChange } from '../../../../src/engine/apply.ts';
import { expandChanges } from '../../../../src/engine/expand.ts';
import { describeDestructiveChanges } from '../../../../src/model/change.ts';
import { createTempDirectory } from '../../../cli/process.ts';
import { createLocalGuest } from '../../../steps/local-guest.ts';

test.each([
  ['its writable layer', 'changes', "molly's files (/guests/molly/changes is missing"],
  ['its whole directory', '', "molly's files (/guests/molly/changes is missing"],
  ['the shared directory', '../@shared', 'the files in /shared (/guests/@shared/changes is missing'],
])('a container that has lost %s is recreated only with approval', async (_, lost, message) => {
  const root = createTempDirectory();
  const host = createLocalGuest(root);
  const lab = parseLab('hypervisor: container', 'lab.yaml');
  const guest = getPrimaryGuest(lab);
  /** Applies the step, and returns what needed approval. */
  async function up() {
    const changes = await ensureRootfsLinked(lab, guest).plan({ host, on: () => host });
    for (const change of expandChanges(changes)) await applyChange(change, host, () => {});
    return describeDestructiveChanges(changes);
  }
  expect(await up()).toEqual([]);
  mkdirSync(dirname(root + guest.domainFile), { recursive: true });
  writeFileSync(root + guest.domainFile, '');
  expect(await up()).toEqual([]);

  rmSync(join(root, getContainerDirectory(guest), lost), { recursive: true });

  expect(await up()).toEqual([expect.stringContaining(message)]);
  expect(await up()).toEqual([]);
});
