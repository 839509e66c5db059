import * as fc from 'fast-check';
import { beforeEach, expect, test } from 'vitest';
import { rewriteDomainFile } from '../../src/api/rewrite.ts';
import { parseXenDomainConfig } from '../../src/drivers/hypervisors/xen/domain-configs.ts';
import { isDiskReadOnly, parseXenDisk } from '../../src/formats/disk-spec.ts';
import { parseDomainFileValues } from '../../src/formats/domain-file.ts';
import { InvalidInputError } from '../../src/model/errors.ts';
import { seed, showSeedOnFailure } from '../seed.ts';
import { parseWithXl, type XlConfig, type XlDisk } from './parse-with-xl.ts';
import { configKeys, damagedConfig, deviceNames, diskOption, invalidConfig, validConfig } from './xl-configs.ts';

/* Compares how lab reads and rewrites generated config files with how xl's own parser reads them. */

beforeEach(showSeedOnFailure);

const sample = <T>(arbitrary: fc.Arbitrary<T>, numRuns: number) => fc.sample(arbitrary, { seed, numRuns });
const parseAsGuard = (text: string) => parseXenDomainConfig(Buffer.from(text), '/etc/xen/web.cfg');
const flatten = (value: unknown): unknown => (Array.isArray(value) ? value.flatMap(flatten) : value);

/** The values of libxl_disk_format. */
const formatNames = ['unknown', 'qcow', 'qcow2', 'vhd', 'raw', 'empty', 'qed'];

/** xm and xl disagree about a numeric escape, and about the sum of two numbers. lab must not choose. */
const isAmbiguous = (text: string, key: string) =>
  /\\[0-7]/.test(text) || new RegExp(`${key}\\s*\\+=\\s*\\d`).test(text);

function expectSameValues(text: string, { values, numbers }: XlConfig) {
  const ours = parseDomainFileValues(text, 'web');
  expect(new Set(configKeys.filter((key) => ours.has(key))), text).toEqual(new Set(Object.keys(values)));
  for (const [key, theirs] of Object.entries(values)) {
    const value = ours.get(key);
    if (value === undefined && isAmbiguous(text, key)) continue;
    const expected = typeof value === 'number' ? numbers[key] : flatten(theirs);
    expect(value, `${key} in ${text}`).toEqual(expected);
  }
}

function describeOurDisk(spec: string) {
  const disk = parseXenDisk(spec);
  const { path, device, isCdrom, format = 'raw' } = disk;
  // xl ignores the access mode of a CD drive.
  return { path, device, isCdrom, format: path && format, isReadOnly: isCdrom || isDiskReadOnly(disk) };
}

const describeXlDisk = ({ path, device, is_cdrom, format, readwrite }: XlDisk) => ({
  path,
  device,
  isCdrom: is_cdrom === 1,
  format: path && formatNames[format],
  isReadOnly: readwrite === 0,
});

async function parseAll(texts: readonly string[]) {
  const configs = await parseWithXl(texts, configKeys);
  return texts.map((text, n) => ({ text, xl: configs[n] ?? undefined }));
}

test('lab reads the same values and disks as xl, also with CR LF line endings', async () => {
  for (const { text, xl } of await parseAll(await sample(validConfig, 1000))) {
    expect.assert(xl, `xl rejects ${text}`);
    expectSameValues(text, xl);
    expectSameValues(text.replaceAll('\n', '\r\n'), xl);
    const specs = xl.values.disk as readonly string[];
    expect(specs.map(describeOurDisk), text).toEqual(xl.disks.map((disk) => disk && describeXlDisk(disk)));
    const paths = xl.disks.map((disk) => disk?.path).filter((path) => path?.startsWith('/'));
    expect(parseAsGuard(text), text).toMatchObject({ disks: expect.arrayContaining(paths), unknownDisks: undefined });
  }
});

test('lab reads a damaged file as xl does, if xl accepts it', async () => {
  const accepted = (await parseAll(await sample(damagedConfig, 2000))).flatMap(({ text, xl }) =>
    xl ? { text, xl } : [],
  );

  expect(accepted.length).toBeGreaterThan(500);
  for (const { text, xl } of accepted) expectSameValues(text, xl);
});

test('lab does not claim to know the disks of an invalid file', async () => {
  for (const { text, xl } of await parseAll(await sample(invalidConfig, 200))) {
    expect(xl, text).toBeUndefined();
    expect(parseAsGuard(text)?.unknownDisks?.place.line, text).toBeGreaterThan(0);
  }
});

test('xl finds the requested changes in a rewritten file, and no others', async () => {
  const request = fc.nat(2).chain((position) =>
    fc.record({
      position: fc.constant(position),
      spec: fc.constantFrom(deviceNames[position]?.[0] ?? '', ...(deviceNames[position] ?? [])).chain(diskOption),
      annotate: fc.boolean(),
    }),
  );
  const requests = await sample(fc.tuple(validConfig, request), 1500);
  const cases = requests.flatMap(([original, { position, spec, annotate }]) => {
    try {
      const { text } = rewriteDomainFile(original, { name: 'clone', disk: [spec], annotate }, 'web');
      return { original, position, spec, text };
    } catch (error) {
      if (error instanceof InvalidInputError) return [];
      throw error;
    }
  });

  const originals = await parseAll(cases.map(({ original }) => original));
  const clones = await parseAll(cases.map(({ text }) => text));

  expect(cases.length).toBeGreaterThan(750);
  for (const [n, { original, position, spec, text }] of cases.entries()) {
    const context = `--disk ${spec} turns\n${original}\ninto\n${text}\n`;
    const [before, after] = [originals[n]?.xl, clones[n]?.xl];
    expect.assert(before && after, context);
    const changed = { name: 'clone', disk: after.values.disk, vif: after.values.vif };
    expect(after.values, context).toEqual({ ...before.values, ...changed });
    expect(after.values.vif?.length, context).toBe(before.values.vif?.length);
    const isAtPosition = (disk: XlDisk | null) => deviceNames[position]?.some((name) => name === disk?.device);
    const [oldOthers, others] = [before, after].map(({ disks }) => disks.filter((disk) => !isAtPosition(disk)));
    expect(others, context).toEqual(oldOthers);
    const { path, device, format, isCdrom, prefix } = parseXenDisk(spec);
    const requested = { path, device, ...(format && path && { format }), ...(isCdrom && { isCdrom }) };
    const found = after.disks.filter((disk) => disk !== null).filter(isAtPosition);
    expect(found.map(describeXlDisk), context).toMatchObject([requested]);
    if (/^(drbd|iscsi):/.test(prefix)) expect(found[0]?.script, context).toBe(`block-${prefix.slice(0, -1)}`);
  }
});
