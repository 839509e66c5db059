import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { loadLabConfig } from '../../src/labs/lab-file.ts';
import { parseCibSeconds } from '../../src/drivers/clusters/pacemaker/fencing/checks.ts';
import { parseMulticastGroupNics } from '../../src/drivers/checks/multicast.ts';
import { Journal } from '../../src/engine/journal.ts';
import { findMissingCibLines } from '../../src/drivers/clusters/pacemaker/cib.ts';
import { renderNextClusterConf, parseClusterConf } from '../../src/formats/cluster-conf.ts';
import { parseCrmMon } from '../../src/drivers/clusters/pacemaker/crm-mon.ts';
import { parseDiskOption } from '../../src/formats/disk-spec.ts';
import { type DomainEdits, editDomainFile, parseDomainFile } from '../../src/formats/domain-file.ts';
import { parseDomainXml } from '../../src/formats/domain-facts.ts';
import { editDomainXml, addDomainOwnershipMarker } from '../../src/formats/domain-xml.ts';
import { parseSfdiskPartitions, parseLvmRootOffset } from '../../src/facts/image-root.ts';
import { parseFailedInitStage } from '../../src/drivers/clusters/cman/init-service.ts';
import { parseVifOption } from '../../src/formats/vif-spec.ts';
import { parseDomainTable } from '../../src/drivers/hypervisors/xen/domain-table.ts';
import { parseXmLongList } from '../../src/drivers/hypervisors/xen-xm/xm-list.ts';
import * as scriptlets from '../../src/hosts/scriptlets.ts';
import { InvalidInputError } from '../../src/model/errors.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { fuzz, isExpectedError, tryParse } from './cases.ts';
import { mutatedText, mutatedBytes, hostileStrings } from './mutations.ts';
import * as samples from './samples.ts';
import { anyCharacter } from './any-character.ts';

/** Every error line is printable, and has a line and column unless it concerns the whole file. */
const errorLine = /^(?:lab\.yaml(?::\d+:\d+)?: | {2})[^\p{C}]+$/u;

/** A message either describes the YAML itself or starts with the path of the offending key. */
const fileError = /^(found |invalid (YAML|alias|key): |duplicate key |multiple YAML |the (file|YAML) is |and \d+ more)/;
const keyError = /^[^\s"]*(".*"\S*)?( \(default\))?: \S/s;

function expectWellFormedErrors(text: string): void {
  try {
    parseLab(text, 'lab.yaml');
  } catch (error) {
    if (!(error instanceof InvalidInputError)) throw error;
    for (const line of error.message.split('\n')) expect(line).toMatch(errorLine);
    for (const { message } of error.diagnostics) if (!fileError.test(message)) expect(message).toMatch(keyError);
  }
}

fuzz('lab.yaml, mutated', fc.property(mutatedText(...samples.labs), expectWellFormedErrors));

const value = fc.oneof(
  fc.constantFrom<unknown>(...hostileStrings, 0, -1, 1e99, 0.5, true, null, [], {}, [[]], { a: {} }),
  fc.string({ unit: anyCharacter, maxLength: 20 }),
);
const key = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.constantFrom(
      'name',
      'host',
      'toolstack',
      'guests',
      'image',
      'disks',
      'network',
      'fencing',
      'cluster',
      'storage',
      'annotate',
      'dom0Cluster',
      'path',
      'size',
      'install',
      'copy',
      'sha256',
      'virtInstall',
      'location',
      'debian',
      'extraArgs',
      'memory',
      'vcpus',
      'address',
      'uuid',
      'nodeId',
      'device',
      'bridge',
      'subnet',
      'mac',
      'key',
      'port',
      'stack',
      'token',
      'services',
      'configVersion',
      'directory',
      'disk',
      'node',
      'molly',
      'shared',
    ),
  },
  { weight: 2, arbitrary: fc.constantFrom(...hostileStrings) },
);
const tree = fc.letrec<{ node: unknown }>((tie) => ({
  node: fc.oneof({ maxDepth: 4 }, value, fc.dictionary(key, tie('node'), { maxKeys: 4 })),
})).node;

fuzz(
  'lab.yaml, arbitrary values',
  fc.property(fc.dictionary(key, tree, { maxKeys: 5 }), fc.boolean(), (data, valid) =>
    expectWellFormedErrors(JSON.stringify(valid ? { guests: { molly: {}, frederick: {} }, ...data } : data)),
  ),
);

const edits: fc.Arbitrary<DomainEdits> = fc.record(
  {
    name: fc.constantFrom('molly', 'a"b', ...hostileStrings),
    uuid: fc.uuid(),
    memory: fc.nat(),
    vcpus: fc.integer({ min: 1, max: 64 }),
    disk: fc.array(fc.oneof(mutatedText(...samples.disks), fc.constantFrom(...samples.disks)), { maxLength: 3 }),
    vif: fc.array(fc.constantFrom(...samples.nics), { maxLength: 2 }),
  },
  { requiredKeys: [] },
);
const options = (annotate: boolean) => ({ file: 'f', annotate, notes: { name: ['Must match domain file name'] } });

fuzz(
  'domain config file',
  fc.property(mutatedText(...samples.domainFiles), edits, (text, desired) => {
    const edited = tryParse(() => editDomainFile(text, desired, options(true)));
    tryParse(() => parseDomainFile(text, 'f'));
    if (edited === undefined) return;
    // Every original line remains, in order, unchanged or commented out. The check does not rely on lab's parsers.
    const splitLines = (content: string) => content.replace(/^\uFEFF|\r+$/g, '').split(/\r*\n/);
    const lines = splitLines(edited);
    let index = 0;
    for (const original of splitLines(text)) {
      while (index < lines.length && ![original, `# ${original}`, `#${original}`].includes(lines[index] ?? '')) index++;
      expect(index, `the line ${JSON.stringify(original)} is still there`).toBeLessThan(lines.length);
      index++;
    }
  }),
);
fuzz(
  'domain config file, edited twice',
  fc.property(mutatedText(...samples.domainFiles), edits, fc.boolean(), (text, desired, annotate) => {
    const edited = tryParse(() => editDomainFile(text, desired, options(annotate)));
    if (edited !== undefined) expect(editDomainFile(edited, desired, options(annotate))).toBe(edited);
  }),
);

fuzz(
  'disk and NIC options',
  fc.property(mutatedText(...samples.disks), mutatedText(...samples.nics), (disk, nic) => {
    tryParse(() => parseDiskOption(disk, 'f'));
    tryParse(() => parseVifOption(nic, 'f'));
  }),
);

/** Each parser's valid samples and how to call it. */
const parsers: Readonly<Record<string, readonly [readonly string[], (text: string) => unknown]>> = {
  'cluster.conf': [
    samples.clusterConfs,
    (text) => [
      tryParse(() => renderNextClusterConf({ name: 'a', nodes: [{ name: 'b', id: 1 }] }, [text], 1)),
      parseClusterConf(text, 'f'),
    ],
  ],
  'domain XML': [samples.domainXmls, parseDomainXml],
  'domain XML, edited': [
    samples.domainXmls,
    (text) => {
      const disks = [
        { path: '/b', device: 'vda', shared: true },
        { path: '/c', device: 'xvda', readOnly: true },
      ];
      const desired = { name: 'b', memory: 5, disks, vifs: [{ bridge: 'b' }, {}] };
      const edited = editDomainXml(
        addDomainOwnershipMarker(text, { lab: 'l', guest: 'b', uuid: 'any', given: '' }),
        desired,
        'f',
      );
      expect(editDomainXml(edited, desired, 'f')).toBe(edited);
    },
  ],
  CIB: [samples.cibs, (text) => findMissingCibLines(text, samples.desiredCib)],
  crm_mon: [samples.crmMons, parseCrmMon],
  'sfdisk -d': [samples.partitions, parseSfdiskPartitions],
  'LVM metadata': [samples.lvms, parseLvmRootOffset],
  'service cman start': [samples.stages, (text) => parseFailedInitStage({ stdout: text })],
  'xm list': [samples.xmLists, parseDomainTable],
  'xm list --long': [samples.xmLongs, parseXmLongList],
  'ip maddr show': [samples.groups, (text) => parseMulticastGroupNics('225.0.0.12', text)],
  'Pacemaker duration': [['30s', '5min', 'PT1H'], parseCibSeconds],
};
for (const [name, [originals, parse]] of Object.entries(parsers)) {
  const property = fc.property(mutatedText(...originals), (text) => void tryParse(() => parse(text)));
  test.each(originals)(`${name}: the unmodified sample parses`, (text) => expect(() => parse(text)).not.toThrow());
  fuzz(name, property, 10);
}

const anyResponse = fc.record({
  code: fc.constantFrom(0, 1, 2, 44, 124, 127, 255, Number.NaN),
  stdout: mutatedBytes('4096 8 512 600 0 regular file /a\n', `${'a'.repeat(64)}  /a\n`, 'a\nb\n'),
  stderr: mutatedText('', 'stat: cannot stat /a: Permission denied', 'File not found by ext2_lookup'),
});
fuzz(
  'scriptlet output',
  fc.property(anyResponse, (response) => {
    const {
      fileContentScriptlet,
      directoryListingScriptlet,
      fileDigestScriptlet,
      statScriptlet,
      imageFileContentScriptlet,
      imageFileDigestScriptlet,
      imageFileStatScriptlet,
    } = scriptlets;
    const hostScriptlets = [fileContentScriptlet, directoryListingScriptlet, fileDigestScriptlet, statScriptlet].map(
      (script) => script('/a'),
    );
    const imageScriptlets = [imageFileContentScriptlet, imageFileDigestScriptlet, imageFileStatScriptlet].map(
      (script) => script('/i', '/a'),
    );
    for (const { read } of [...hostScriptlets, ...imageScriptlets]) {
      try {
        const parsed: unknown = read({ ...response, stdout: Buffer.from(response.stdout) }, 'dom0');
        // Garbled output must not pass as a number or digest.
        if (typeof parsed === 'string') expect(parsed).toMatch(/^[0-9a-f]{64}$/);
        if (typeof parsed === 'object' && parsed !== null && 'size' in parsed) {
          for (const part of Object.values(parsed))
            if (typeof part === 'number') expect(part).toBeGreaterThanOrEqual(0);
        }
      } catch (error) {
        if (!isExpectedError(error)) throw error;
      }
    }
  }),
);

const scratch = mkdtempSync(join(tmpdir(), 'lab-fuzz-'));
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

const journal = [
  { is: 'run', run: 'a', at: '2026-01-01', command: 'lab up' },
  { is: 'started', run: 'a', at: '2026-01-01', id: '1.key' },
  {
    is: 'evidence',
    run: 'a',
    at: '2026-01-01',
    id: '8.a',
    basis: 'b',
    evidence: { passed: true, message: 'yes', transcript: [] },
  },
  { is: 'ended', run: 'a', at: '2026-01-01' },
];
const lines = journal.map((entry) => `${JSON.stringify(entry)}\n`).join('');
const malformedJournal = fc
  .array(
    fc.record(
      {
        is: fc.constantFrom('run', 'started', 'done', 'evidence', 'ended'),
        run: value,
        id: value,
        at: value,
        basis: value,
        evidence: value,
      },
      { requiredKeys: ['is'] },
    ),
  )
  .map((entries) => entries.map((entry) => `${JSON.stringify(entry)}\n`).join(''));
fuzz(
  'journal',
  fc.property(
    fc.oneof(
      mutatedBytes(lines),
      malformedJournal.map((text) => Buffer.from(text)),
    ),
    async (bytes) => {
      const path = join(scratch, 'journal.jsonl');
      writeFileSync(path, bytes);
      const reader = new Journal(path);
      const evidence = await reader.evidence('8.a', 'b');
      if (evidence) expect(evidence).toMatchObject({ message: expect.any(String), passed: expect.any(Boolean) });
      const unfinished = await reader.findUnfinishedRun();
      if (unfinished) {
        expect(typeof unfinished.at).toBe('string');
        for (const id of unfinished.ids) expect(typeof id).toBe('string');
      }
    },
  ),
);

fuzz(
  'lab.yaml as bytes on disk',
  fc.property(mutatedBytes(...samples.labs), (bytes) => {
    const path = join(scratch, 'lab.yaml');
    writeFileSync(path, bytes);
    try {
      loadLabConfig({ file: path });
    } catch (error) {
      if (!(error instanceof InvalidInputError)) throw error;
    }
  }),
);
