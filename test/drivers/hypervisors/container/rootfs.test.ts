import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { getPrimaryGuest } from '../../../../src/config/lab.ts';
import { ensureRootfsLinked, getContainerDirectory } from '../../../../src/drivers/hypervisors/container/rootfs.ts';
import { parseLab } from '../../../../src/drivers/parse-lab.ts';
import { applyChange } from '../../../../src/engine/apply.ts';
import { expandChanges } from '../../../../src/engine/expand.ts';
import { describeDestructiveChanges } from '../../../../src/model/change.ts';
import { createTempDirectory } from '../../../cli/process.ts';
import { createLocalGuest } from '../../../steps/local-guest.ts';

test.each([
  ['its writable layer', 'changes'],
  ['its whole directory', ''],
])('a container that has lost %s is recreated only with approval', async (_, lost) => {
  const root = createTempDirectory();
  const host = createLocalGuest(root);
  const guest = getPrimaryGuest(parseLab('hypervisor: container', 'lab.yaml'));
  /** Applies the step, and returns what needed approval. */
  async function up() {
    const changes = await ensureRootfsLinked(guest).plan({ host, on: () => host });
    for (const change of expandChanges(changes)) await applyChange(change, host, () => {});
    return describeDestructiveChanges(changes);
  }
  expect(await up()).toEqual([]);
  mkdirSync(dirname(root + guest.domainFile), { recursive: true });
  writeFileSync(root + guest.domainFile, '');
  expect(await up()).toEqual([]);

  rmSync(join(root, getContainerDirectory(guest), lost), { recursive: true });

  expect(await up()).toEqual([expect.stringMatching(/^molly's files in .*changes \(the directory is missing/)]);
  expect(await up()).toEqual([]);
});
