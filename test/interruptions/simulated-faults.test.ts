import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { SimulatedFaults } from '../../src/places/simulator/simulated-faults.ts';
import { createDom0, inProcessLabs, runInProcess } from './in-process.ts';
import { type FreshVariant, snapshotWorld } from './kill-points.ts';

// The error must identify each simulated fault (see CONTRIBUTING.md). Once the fault is cleared, `lab up` must
// converge on the usual state.

const cases: readonly (readonly [string, SimulatedFaults, string, RegExp])[] = [
  ['a guest that never boots', { guests: { molly: 'never-boots' } }, '6.boot-molly', /\.11 is unreachable/],
  ['a guest without network', { guests: { molly: 'no-network' } }, '6.boot-molly', /\.11 is unreachable[^]*login:/],
  ['a guest that panics', { guests: { molly: 'panics' } }, '6.boot-molly', /Kernel panic - not syncing/],
  [
    'no memory for the next guest',
    { guests: { frederick: 'no-memory' } },
    '6.boot-frederick',
    /failed to free memory for the domain/,
  ],
  [
    'less memory than the guests need',
    { memory: 700, fixedDom0: true },
    '0.budget',
    /need 1024 MiB of memory, but dom0 has only 700 MiB free[^]*dom0_mem/,
  ],
  ['a read-only /etc', { readOnly: ['/etc'] }, '0.bridge', /Read-only file system/],
  ['a read-only /guests', { readOnly: ['/guests'] }, '2.directory', /Read-only file system/],
];

/** Omits the console logs, which still show the failed boot. */
function snapshotWithoutConsoles(directory: string): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(snapshotWorld(directory)).filter(([path]) => !path.includes('/var/log/xen/console/')),
  );
}

const references = new Map<FreshVariant, Promise<Readonly<Record<string, string>>>>();
function getReferenceWorld(variant: FreshVariant) {
  const create = async () => {
    const { directory, cleanUp } = await createDom0(inProcessLabs[variant]);
    expect((await runInProcess(inProcessLabs[variant], directory)).failed).toEqual([]);
    const reference = snapshotWithoutConsoles(directory);
    cleanUp();
    return reference;
  };
  const cached = references.get(variant) ?? create();
  references.set(variant, cached);
  return cached;
}

test.each(cases)('lab up reports and recovers from %s', { timeout: 600_000 }, async (_, faults, step, pattern) => {
  const lab = inProcessLabs.default;
  const reference = await getReferenceWorld('default');
  const { directory, cleanUp } = await createDom0(lab);
  try {
    const path = join(directory, 'trouble.json');
    writeFileSync(path, JSON.stringify(faults));
    const first = await runInProcess(lab, directory);
    const failure = first.failed.find(({ id }) => id === step)?.failure;
    expect(failure, JSON.stringify(first.failed)).toBeDefined();
    expect([failure?.message, failure?.hint, ...(failure?.detail ?? [])].join('\n')).toMatch(pattern);
    rmSync(path);
    const second = await runInProcess(lab, directory);
    expect(second.failed).toEqual([]);
    expect(snapshotWithoutConsoles(directory)).toEqual(reference);
  } finally {
    cleanUp();
  }
});
