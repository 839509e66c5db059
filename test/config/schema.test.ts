import { expect, it } from 'vitest';
import { getLabJsonSchema } from '../../src/drivers/lab-schema.ts';

interface Node {
  description?: string;
  default?: unknown;
  required?: string[];
  anyOf?: Node[];
  properties?: Record<string, Node>;
  additionalProperties?: Node | boolean;
}

const schema = getLabJsonSchema() as Node;

/** Lists every property at any depth, with its path. */
function listProperties(node: Node, path = ''): [string, Node][] {
  const additional =
    typeof node.additionalProperties === 'object' ? listProperties(node.additionalProperties, `${path}.*`) : [];
  const properties = Object.entries(node.properties ?? {});
  return [
    ...additional,
    ...(node.anyOf ?? []).flatMap((form) => listProperties(form, path)),
    ...properties.flatMap(([name, value]): [string, Node][] => [
      [`${path}.${name}`, value],
      ...listProperties(value, `${path}.${name}`),
    ]),
  ];
}

it('describes every property', () => {
  expect(listProperties(schema).filter(([, { description }]) => !description)).toEqual([]);
  expect(listProperties(schema).map(([path]) => path)).toContain('.guests.*.memory');
});

it('requires no keys and rejects unknown ones', () => {
  expect(schema.required).toBeUndefined();
  // Additional keys of a host's fence agent are its options.
  const strict = listProperties(schema).filter(([path]) => path !== '.hosts.*.fence');
  const mappings = [schema, ...strict.map(([, node]) => node)].filter((node) => node.properties);
  expect(mappings.every((node) => node.additionalProperties === false)).toBe(true);
});

it('shows the defaults as they are written', () => {
  const defaults = Object.fromEntries(listProperties(schema).map(([path, node]) => [path, node.default]));
  expect(defaults).toMatchObject({
    '.name': 'lolcats',
    '.guests.*.memory': '512M',
    '.image.size': '10G',
    '.fencing.port': 1229,
  });
});
