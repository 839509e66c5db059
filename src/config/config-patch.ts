import { type Document, parseDocument, stringify, type Tags } from 'yaml';
import type { Lab, Network } from './lab.ts';

/** New values for lab.yaml, by key. A mapping is merged into the existing one. */
export type ConfigPatch = Readonly<Record<string, unknown>>;

const getWrittenValues = ({ getFile }: Pick<Lab, 'getFile'>) => getFile().yaml.data as ConfigPatch;

/**
 * Formats the lines that the user must put in lab.yaml to apply a patch, one per key:
 * `network: { mac: …, subnet: 192.168.78.0/24 }`. Each line includes the key's unchanged values, so it can replace
 * the old line.
 */
export function formatPatchedYamlLines(lab: Pick<Lab, 'getFile'>, values: ConfigPatch): readonly string[] {
  const all = mergeConfigPatch(getWrittenValues(lab), values);
  const flow = { collectionStyle: 'flow', lineWidth: 0 } as const;
  return Object.keys(values).map((key) => `${key}: ${stringify(all[key], flow).trim()}`);
}

/** Nests new network settings under the key that this lab.yaml uses: `networks` or `network`. */
export const buildNetworkPatch = (
  lab: Pick<Lab, 'getFile'>,
  { name }: Pick<Network, 'name'>,
  values: ConfigPatch,
): ConfigPatch =>
  Object.hasOwn(getWrittenValues(lab), 'networks') ? { networks: { [name]: values } } : { network: values };

/**
 * Returns a patch that gives guests new names and settings. They keep their other settings.
 * @param guests - every guest, by its current name
 */
export function buildGuestsPatch(
  lab: Pick<Lab, 'getFile'>,
  guests: ReadonlyMap<string, { readonly name: string; readonly values: ConfigPatch }>,
): ConfigPatch {
  const written = getWrittenValues(lab).guests;
  const entries = [...guests].flatMap(([oldName, { name, values }]) => {
    const settings = isMapping(written) && isMapping(written[oldName]) ? written[oldName] : {};
    return [[oldName, undefined] as const, [name, { ...settings, ...values }] as const];
  });
  return { guests: Object.fromEntries(entries) };
}

/** Parses lab.yaml in order to write it back. Numbers keep their spelling, where `00123` would become `123`. */
export function parseForEditing(source: string): Document {
  const keepSpelling = (tag: Tags[number]): Tags[number] =>
    typeof tag === 'string' || tag.collection || !/:(int|float)$/.test(tag.tag)
      ? tag
      : { ...tag, stringify: (scalar) => scalar.source ?? String(scalar.value) };
  return parseDocument(source, { customTags: (tags) => tags.map(keepSpelling) });
}

/** Whether a value is a YAML mapping, as opposed to a scalar or a list. */
export const isMapping = (value: unknown): value is ConfigPatch =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** Merges a patch into existing values, recursing into nested mappings. */
export function mergeConfigPatch(old: ConfigPatch, patch: ConfigPatch): ConfigPatch {
  const mergeValue = (key: string, value: unknown) => {
    const oldValue = old[key];
    return isMapping(oldValue) && isMapping(value) ? mergeConfigPatch(oldValue, value) : value;
  };
  return { ...old, ...Object.fromEntries(Object.entries(patch).map(([key, value]) => [key, mergeValue(key, value)])) };
}
