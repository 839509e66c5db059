import { type EditRule, editRules } from '../../src/config/schema/edit-effects.ts';
import { inlineCode, markdownTable } from './markdown.ts';
import { getLabJsonSchema } from '../../src/drivers/lab-schema.ts';

/** The parts of a JSON Schema that the page shows. */
interface Schema {
  readonly description?: string;
  readonly default?: unknown;
  readonly enum?: readonly string[];
  readonly anyOf?: readonly Schema[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema | boolean;
}

type Key = readonly [path: string, schema: Schema];

/** Lists a key's direct children across all its forms, without duplicates. */
function listChildKeys([
  path,
  { anyOf = [], items, properties = {}, additionalProperties: valueSchema },
]: Key): readonly Key[] {
  const keys = [
    ...Object.entries(properties).map(([name, schema]): Key => [path ? `${path}.${name}` : name, schema]),
    ...anyOf.flatMap((form) => listChildKeys([path, form])),
    ...(items ? listChildKeys([`${path}[]`, items]) : []),
    ...(typeof valueSchema === 'object' ? listChildKeys([`${path}.NAME`, valueSchema]) : []),
  ];
  return [...new Map(keys)];
}

const withDescendants = (key: Key): readonly Key[] => [key, ...listChildKeys(key).flatMap(withDescendants)];
const topKeys = listChildKeys(['', getLabJsonSchema()]);

/** Each key of lab.yaml, such as `guests.NAME.memory` or `mounts[].to`, with its schema. */
export const allKeys = topKeys.flatMap(withDescendants);

/** Finds a key with a shorter path and the same children, such as `setup` for `guests.NAME.setup`. */
function findEquivalentKey(key: Key): Key | undefined {
  const shape = (parent: Key) => JSON.stringify(listChildKeys(parent).map(([, schema]) => schema));
  if (listChildKeys(key).length === 0) return undefined;
  return allKeys.find((other) => other[0].length < key[0].length && shape(other) === shape(key));
}

function describeKey(key: Key): string {
  const [, { description, enum: values, default: value }] = key;
  const equivalent = findEquivalentKey(key);
  const isScalar = typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean';
  return [
    description,
    values && `Valid values: ${values.map(inlineCode).join(', ')}.`,
    isScalar && `Default: ${inlineCode(String(value))}.`,
    equivalent && `Accepts the same keys as ${inlineCode(equivalent[0])}.`,
  ]
    .filter(Boolean)
    .join(' ');
}

/** Finds the rule that covers edits to a key: its own, or that of a parent that is compared as a whole. */
export function findEditRule(key: string): EditRule | undefined {
  const path = `${key.replace(/^network\./, 'networks.NAME.').replaceAll('[]', '')}.`;
  return Object.entries(editRules).find(([name]) => !name.endsWith('NAME') && path.startsWith(`${name}.`))?.[1];
}

function describeEditRule(key: string): string {
  const { effect = '', isOptional, exceptions = [] } = findEditRule(key) ?? editRules[`${key}.NAME`] ?? {};
  const usual = effect.replace('-', ' ');
  if (isOptional) return `applied at the next ${usual}`;
  const cases = exceptions.map((other) => `${other.effect.replace('-', ' ')} ${other.condition}`);
  return cases.length === 0 ? usual : [...cases, `otherwise ${usual}`].join('; ');
}

const listVisibleKeys = (key: Key): readonly Key[] =>
  findEquivalentKey(key) ? [] : listChildKeys(key).flatMap((child) => [child, ...listVisibleKeys(child)]);

const renderKeyTable = (keys: readonly Key[]) =>
  markdownTable(
    ['key', 'description', 'when edited'],
    keys.map((key) => [inlineCode(key[0]), describeKey(key), describeEditRule(key[0])]),
  );

/** Renders a table of the simple lab.yaml keys and a section for each key with children. */
export const renderKeySections = (): string =>
  [
    renderKeyTable(topKeys.filter((key) => listVisibleKeys(key).length === 0)),
    ...topKeys
      .filter((key) => listVisibleKeys(key).length > 0)
      .flatMap((key) => [`## ${key[0]}`, describeKey(key), renderKeyTable(listVisibleKeys(key))]),
  ].join('\n\n');
