import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import type { Lab } from '../../src/config/lab.ts';
import { DEFAULT_INIT_ANSWERS, renderInitialLabYaml } from '../../src/config/initial-lab-yaml.ts';
import { InvalidInputError } from '../../src/model/errors.ts';
import { allKeys } from '../reference/keys.ts';
import { allHypervisors, tryResolveLab, buildLabConfig } from './lab-files.ts';

/* Specifying a default is equivalent to omitting it. */

/** Returns the lab without source positions, or the error messages if it was rejected. */
const normalizeResult = (result: Lab | InvalidInputError): unknown =>
  result instanceof InvalidInputError
    ? result.diagnostics.map(({ message }) => message)
    : JSON.parse(JSON.stringify(result, (key, value: unknown) => (key === 'source' || key === 'place' ? 0 : value)));

const initialYaml = renderInitialLabYaml(DEFAULT_INIT_ANSWERS);
const commented = initialYaml.match(/(?<=^# )(image|disks|network|fencing|cluster|storage): .*/gm) ?? [];

test.for(allHypervisors)("with %s, lab init's file describes the default lab, even when uncommented", (hypervisor) => {
  const baseline = tryResolveLab('guests: [molly, frederick]', hypervisor);

  expect(baseline).not.toBeInstanceOf(InvalidInputError);
  expect(commented).toHaveLength(6);
  for (const lines of [[], commented, ...commented.map((line) => [line])])
    expect(normalizeResult(tryResolveLab([initialYaml, ...lines].join('\n'), hypervisor)), lines.join()).toEqual(
      normalizeResult(baseline),
    );
});

const examples = readdirSync('examples')
  .map((name) => (name.endsWith('.yaml') ? `examples/${name}` : `examples/${name}/lab.yaml`))
  .filter((file) => existsSync(file));

const valueAt = (config: unknown, key: string) =>
  key.split('.').reduce((node, part) => (node as Record<string, unknown> | undefined)?.[part], config);

/** Returns the schema defaults and those resolved for this lab. */
function getDefaults(lab: Lab): Record<string, unknown> {
  const schemaDefaults = allKeys.filter(
    ([key, { default: value }]) => value !== undefined && !/NAME|\[|^storage|virtInstall/.test(key),
  );
  return {
    ...Object.fromEntries(schemaDefaults.map(([key, { default: value }]) => [key, value])),
    toolstack: lab.toolstack,
    system: lab.system,
    disks: { quorum: { size: '10M' }, shared: { size: '10G' } },
    storage: lab.sharedDirectory === undefined ? 'none' : { disk: 'shared', directory: '/shared' },
    'cluster.stack': lab.cluster.stack,
    'cluster.token': lab.cluster.token,
  };
}

test.for(examples.flatMap((file) => allHypervisors.map((hypervisor) => [file, hypervisor] as const)))(
  '%s is unchanged with %s when every default is explicit',
  ([file, hypervisor]) => {
    const config = parse(readFileSync(file, 'utf8')) as Record<string, unknown>;
    const baseline = tryResolveLab(config, hypervisor, file);
    if (baseline instanceof InvalidInputError) {
      expect(baseline.diagnostics[0]?.hint).toMatch(/hypervisor/);
      return;
    }

    for (const [key, value] of Object.entries(getDefaults(baseline)).filter(
      ([path]) => valueAt(config, path) === undefined,
    ))
      expect(normalizeResult(tryResolveLab(buildLabConfig({ [key]: value }, config), hypervisor, file)), key).toEqual(
        normalizeResult(baseline),
      );
  },
);

test('the storage default remains valid when the disks are removed', () => {
  const explicitStorage = buildLabConfig({ disks: {}, storage: { disk: 'shared', directory: '/shared' } });

  expect(normalizeResult(tryResolveLab(explicitStorage, 'kvm'))).toEqual(
    normalizeResult(tryResolveLab(buildLabConfig({ disks: {} }), 'kvm')),
  );
});
