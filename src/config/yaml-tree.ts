import { isAlias, isMap, isScalar, isSeq, type ParsedNode, type Scalar, type YAMLMap } from 'yaml';
import { quoteForMessage } from './message-format.ts';
import type { Hint } from '../model/hint.ts';

/*
 * Resolves the aliases and merge keys of a YAML document, keeping each value's source. The library's own conversion
 * loses the source, and takes quadratic time for aliases and duplicate keys.
 */

/** The keys and list indices that lead from the root of lab.yaml to a value. */
export type ConfigKeyPath = readonly (string | number)[];

/** A value in the document. Aliases of one anchor share their `children`. */
export interface YamlValue {
  /** Undefined if the value is omitted, as in `{molly}`. */
  readonly node?: ParsedNode;
  /** The value's key, if it is in a mapping. */
  readonly key?: Scalar.Parsed;
  /** A mapping's values by key, or a list's items by index. */
  readonly children: ReadonlyMap<string | number, YamlValue>;
}

/** A problem at a character offset in the document. */
export interface YamlDiagnostic {
  readonly offset: number;
  readonly message: string;
  readonly hint?: Hint;
}

/** Limits what aliases may add to a document (“billion laughs”), in characters. Each value counts `valueSize` more. */
const maxAliasedSize = 4 * 1024 ** 2;
const valueSize = 16;

const noChildren: YamlValue['children'] = new Map();

/**
 * Builds the tree of a document. Keys are taken as typed.
 * @returns the tree, and the invalid keys and aliases that it omits
 */
export function buildYamlTree(contents: ParsedNode | null): { root: YamlValue; problems: readonly YamlDiagnostic[] } {
  const problems: YamlDiagnostic[] = [];
  /** An anchor has no value while its own content is being read. */
  const anchors = new Map<string, { value?: YamlValue; size?: number }>();
  let totalSize = 0;
  let aliasedSize = 0;

  function report(node: ParsedNode | null | undefined, message: string): void {
    problems.push({ offset: node?.range[0] ?? 0, message });
  }

  function resolveAlias(alias: ParsedNode, name: string): YamlValue {
    const { value, size = 0 } = anchors.get(name) ?? {};
    if (!value) report(alias, `invalid alias: the anchor ${quoteForMessage(name)} is not defined before this value`);
    if (!value || aliasedSize > maxAliasedSize) return { children: noChildren };
    aliasedSize += size;
    totalSize += size;
    if (aliasedSize > maxAliasedSize) report(alias, 'invalid alias: the aliases expand to too much data');
    return value;
  }

  function build(node: ParsedNode | null): YamlValue {
    if (!node) return { children: noChildren };
    if (isAlias(node)) return resolveAlias(node, node.source);
    const anchor = {};
    if (node.anchor) anchors.set(node.anchor, anchor);
    const sizeBefore = totalSize;
    totalSize += valueSize + (isScalar(node) ? node.source.length : 0);
    const value = { node, children: buildChildren(node) };
    Object.assign(anchor, { value, size: totalSize - sizeBefore });
    return value;
  }

  function buildChildren(node: ParsedNode): YamlValue['children'] {
    if (isSeq(node)) return new Map(node.items.map(build).entries());
    return isMap(node) ? buildMapping(node, build, report) : noChildren;
  }

  return { root: build(contents), problems };
}

/** A mapping's own keys override merged ones, and an earlier merged mapping overrides a later one (yaml.org/type). */
function buildMapping(
  mapping: YAMLMap.Parsed,
  build: (node: ParsedNode | null) => YamlValue,
  report: (node: ParsedNode | undefined, message: string) => void,
): YamlValue['children'] {
  const children = new Map<string | number, YamlValue>();
  const ownKeys = new Set<string>();
  for (const pair of mapping.items) {
    const { key } = pair;
    // A key can define an anchor too.
    build(key);
    const value = build(pair.value);
    // JavaScript would silently ignore the key __proto__.
    if (!isScalar(key) || key.source === '__proto__')
      report(key, 'invalid key: a key cannot be a list, a mapping, an alias or __proto__');
    else if (key.source === '<<' && key.type === 'PLAIN') {
      const sources = isSeq(value.node) ? [...value.children.values()] : [value];
      if (!sources.every(({ node }) => isMap(node)))
        report(key, 'a merge key (<<) requires a mapping or a list of them');
      for (const [name, merged] of sources.flatMap((source) => [...source.children]))
        if (!children.has(name)) children.set(name, merged);
    } else if (ownKeys.has(key.source)) report(key, `duplicate key ${quoteForMessage(key.source)}`);
    else {
      ownKeys.add(key.source);
      children.set(key.source, { ...value, key });
    }
  }
  return children;
}

/**
 * Converts a value to plain objects, arrays and scalars.
 * @param isText - selects the scalars that stay text if converting them would change their spelling
 */
export function toPlainData(
  { node, children }: YamlValue,
  isText: (path: ConfigKeyPath) => boolean,
  path: ConfigKeyPath = [],
): unknown {
  if (isScalar(node)) {
    const isAltered = node.value === null ? node.source !== '' : node.toString() !== node.source;
    return isAltered && isText(path) ? node.source : node.value;
  }
  if (!node) return null;
  const entries = [...children].map(([key, child]) => [key, toPlainData(child, isText, [...path, key])] as const);
  return isSeq(node) ? entries.map(([, item]) => item) : Object.fromEntries(entries);
}
