import { expect, test } from 'vitest';
import { stringify } from 'yaml';
import { InvalidInputError } from '../../src/model/errors.ts';
import { allHypervisors, file, tryResolveLab, samples, buildLabConfig } from './lab-files.ts';
import { getOuterSandboxLab } from '../../src/places/sandbox/outer-lab.ts';

/* A lab.yaml error mentions only what the user wrote, never a file, key or name that lab generated. */

/** Values that invalidate other keys, especially omitted ones. */
const conflictingValues: readonly Record<string, unknown>[] = [
  {},
  { disks: {} },
  { name: 'xen' },
  { 'cluster.stack': 'none' },
  { 'cluster.stack': 'cman' },
  { 'cluster.tieBreaker': 'quorum-disk', 'guests.rei': {} },
  { 'fencing.key': '/guests/molly.img' },
  { 'guests.frederick.memory': '1T', 'guests.frederick.address': '192.168.77.1' },
  { 'guests.frederick.address': '10.9.9.9' },
  { 'image.path': '/guests/shared.dsk' },
];

const hasKey = (config: unknown, path: string) =>
  path.split('.').reduce((node, part) => (node as Record<string, unknown> | undefined)?.[part], config) !== undefined;

test.for(conflictingValues)('with %j and any other key, every message describes the file as written', (conflict) => {
  const misleading: string[] = [];
  for (const sample of samples)
    for (const hypervisor of allHypervisors) {
      const config = buildLabConfig({ ...sample, ...conflict });
      const result = tryResolveLab(config, hypervisor);
      // lab generates a second, internal lab for a sandboxed dom0.
      if (!(result instanceof InvalidInputError)) getOuterSandboxLab(result);
      for (const { place, message } of result instanceof InvalidInputError ? result.diagnostics : []) {
        const [, path = '', rest = ''] = /^([\w.-]+)((?: \(default\))?: .*)/.exec(message) ?? [];
        const isAccurate = hasKey(config, path) || /^( \(default\):|: found (nothing|the default value))/.test(rest);
        if (place.file !== file || !isAccurate) misleading.push(`${stringify(config)}${place.file}: ${message}`);
      }
    }

  expect(misleading).toEqual([]);
});

test('an omitted key is reported as omitted, with its default', () => {
  const result = tryResolveLab(buildLabConfig({ disks: {}, 'storage.directory': '/data' }), 'kvm');

  expect(result).toMatchObject({
    message: expect.stringContaining('storage.disk (default): unknown disk "shared";'),
  });
});
