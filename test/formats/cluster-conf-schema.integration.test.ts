import { existsSync, readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { type ClusterConfInput, renderClusterConf } from '../../src/formats/cluster-conf.ts';

/** cman's schema (cluster 3.0.12). We cannot redistribute it, so it lives outside the project and may be absent. */
const schema = new URL('../../../shared/schemas/cluster.rng', import.meta.url);
const libxml2 = await import('libxml2-wasm').catch(() => undefined);
const skipReason = [
  ...(existsSync(schema) ? [] : [`${schema.pathname} does not exist`]),
  ...(libxml2 ? [] : ['libxml2-wasm is not installed']),
].join(', ');

if (skipReason) process.stderr.write(`skipping cluster.conf schema validation: ${skipReason}\n`);

/** Returns a function that gives the schema error for a document, or undefined if the document is valid. */
function createValidator(): (text: string) => string | undefined {
  if (!libxml2) throw new Error('libxml2-wasm is not installed');
  const { RelaxNGValidator, XmlDocument } = libxml2;
  const validator = RelaxNGValidator.fromDoc(XmlDocument.fromString(readFileSync(schema, 'utf8')));
  return (text) => {
    const document = XmlDocument.fromString(text);
    try {
      validator.validate(document);
      return undefined;
    } catch (error) {
      return String(error);
    } finally {
      document.dispose();
    }
  };
}

const word = fc.stringMatching(/^[A-Za-z][A-Za-z0-9_-]{0,14}$/);
const positive = fc.integer({ min: 1, max: 2 ** 31 - 1 });
const input: fc.Arbitrary<ClusterConfInput> = fc
  .record(
    {
      name: word,
      version: positive,
      names: fc.uniqueArray(word, { minLength: 1, maxLength: 5 }),
      token: fc.integer({ min: 200_000, max: 300_000 }),
      quorumd: fc.record({
        label: fc.string({ unit: fc.constantFrom(...Array.from('ab <>&"\'é')) }),
        votes: fc.integer({ min: 1, max: 4 }),
        interval: fc.integer({ min: 1, max: 5 }),
        tko: fc.integer({ min: 3, max: 20 }),
      }),
      twoNode: fc.boolean(),
      fencing: fc.constant('fence_xvm' as const),
      agentOptions: fc.constant({ key_file: '/etc/cluster/lolcats.key', multicast_address: '225.0.0.13' }),
      fenceXvmd: fc.boolean(),
      services: fc.dictionary(word, fc.record({ autostart: fc.boolean() })),
      comment: fc.stringMatching(/^[a-z <>&"']*$/),
    },
    { requiredKeys: ['name', 'version', 'names', 'token'] },
  )
  .map(({ names, twoNode = false, quorumd, ...rest }) => ({
    ...rest,
    nodes: names.map((name, index) => ({ name, id: names.length - index })),
    ...(twoNode && names.length === 2 ? { twoNode } : quorumd && { quorumd }),
  }));

describe.skipIf(skipReason)("cman's schema", () => {
  test('accepts both cookbook files', () => {
    const validate = createValidator();
    const dom0 = { name: 'londesktop', version: 1, nodes: [{ name: 'ayanami', id: 1 }], fenceXvmd: true };
    const nodes = ['frederick', 'molly'].map((name, index) => ({ name, id: index + 1 }));
    const services = { test: { autostart: false } };
    const guests = { name: 'lolcats', version: 41, nodes, token: 21000, twoNode: true, services };
    expect(validate(renderClusterConf({ ...dom0, comment: 'Written by lab' }))).toBeUndefined();
    expect(validate(renderClusterConf({ ...guests, fencing: 'fence_xvm' }))).toBeUndefined();
  });

  test('rejects invalid files, proving that validation works', () => {
    const validate = createValidator();
    expect(validate('<cluster name="a" config_version="1"/>')).toContain('clusternodes');
  });

  test('accepts every rendered file', async () => {
    const validate = createValidator();
    await fc.assert(
      fc.property(input, (config) => {
        expect(validate(renderClusterConf(config))).toBeUndefined();
      }),
    );
  });
});
