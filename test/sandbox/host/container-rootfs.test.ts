import { mkdirSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import { HostConnectionPool } from '../../../src/hosts/connection-pool.ts';
import { applyOciDigests } from '../../../src/config/oci.ts';
import { runOrThrow } from '../../../src/util/run-or-throw.ts';
import { getSandboxPaths } from '../../../src/places/sandbox/host/paths.ts';
import {
  ensureRootfsCopied,
  readImageTagDigests,
  ensureImageTagsRecorded,
} from '../../../src/places/sandbox/host/container-rootfs.ts';
import { readUsedCacheEntries } from '../../../src/places/sandbox/cache.ts';
import { getLocalMachine } from '../../../src/places/sandbox/machines.ts';
import type { SharedRootfsPaths } from '../../../src/steps/images/disk-image.ts';

test('a lab records a new image digest once, even without a cache', async () => {
  const home = mkdtempSync(join(tmpdir(), 'tags-'));
  const sandbox = getSandboxPaths('own', getLocalMachine({ XDG_STATE_HOME: home, XDG_CACHE_HOME: join(home, 'gone') }));
  mkdirSync(join(sandbox.systems, 'guests-of-the-first-build'), { recursive: true });
  const hosts = new HostConnectionPool({ hosts: new Map() });
  onTestFinished(() => hosts.close());
  const host = hosts.host('local');
  const lab = parseLab('hypervisor: container\nguests: 2\nimage: { oci: "docker://node" }', 'lab.yaml');

  for (const digest of ['a'.repeat(64), 'b'.repeat(64)]) {
    const digests = new Map([['docker://node', digest]]);
    const image = `guests-${digest.slice(0, 16)}`;
    const title = 'tags';
    const step = ensureImageTagsRecorded(title, sandbox, applyOciDigests(lab, digests), [image]);
    const plan = () => step.plan({ host, on: () => host });

    for (const change of await plan()) if (change.is === 'command') await runOrThrow(host, change.argv);

    expect(await readImageTagDigests(host, sandbox.systems, lab)).toEqual(digests);
    expect(await plan()).toEqual([]);
    // lab prune keeps these.
    expect((await readUsedCacheEntries(host, sandbox)).filter((name) => name.startsWith('guests-'))).toEqual([image]);
  }

  // The lab changes to Debian, which has no tags.
  const debian = ensureRootfsCopied(
    'copy',
    [sandbox],
    { directory: '/d' } as SharedRootfsPaths,
    join(sandbox.systems, 'guests-debian'),
  );
  for (const change of await debian.plan({ host, on: () => host }))
    if (change.is === 'command') await runOrThrow(host, change.argv);
  expect(await readUsedCacheEntries(host, sandbox)).toContain('guests-debian');
  expect(await debian.plan({ host, on: () => host })).toEqual([]);
});
