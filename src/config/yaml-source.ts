import {
  type Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  Lexer,
  type Node,
  Parser,
  parseDocument,
  visit,
  type YAMLError,
} from 'yaml';
import { InvalidInputError, maxDiagnostics, type SourceLocation, getLocationAtOffset } from '../model/errors.ts';
import { pluralize } from '../util/text.ts';
import { toPrintableExcerpt, quoteForMessage } from './message-format.ts';
import { isSecretName, registerOptionSecrets } from '../model/secrets.ts';

/** The keys and list indices that lead from the root of lab.yaml to a value. */
export type ConfigKeyPath = readonly (string | number)[];

/** A typical lab.yaml is 1 kB and 4 levels deep. Beyond these limits, the parser is slow or overflows the stack. */
const MAX_CHARACTERS = 32 * 1024;
const MAX_DEPTH = 32;
const MAX_ALIASES = 100;

/** A parsed YAML document that can map key paths back to source positions. */
export type YamlSource = ReturnType<typeof parseYamlSource>;

/**
 * Parses lab.yaml, keeping source positions for error messages.
 * @param file - the filename to show in messages
 * @throws InvalidInputError unless the input is a single YAML document of plain keys and values within the limits
 */
export function parseYamlSource(input: string, file: string) {
  const text = input.replace(/^\uFEFF/, '');
  const errorAt = (offset: number, message: string) =>
    new InvalidInputError([{ place: getLocationAtOffset(text, offset, file), message }]);
  if (text.length > MAX_CHARACTERS)
    throw errorAt(0, `the file is too large (${text.length} characters; the limit is ${MAX_CHARACTERS})`);
  const deepOffset = findExcessiveNesting(text);
  if (deepOffset !== undefined) throw errorAt(deepOffset, `the YAML is nested more than ${MAX_DEPTH} levels deep`);

  // These options override a %YAML directive. Parser warnings, such as unknown tags, are treated as errors.
  const document = parseDocument(text, { schema: 'core', resolveKnownTags: false, prettyErrors: false });
  registerFencingSecrets(document);
  const errors = [...document.errors, ...document.warnings];
  const diagnostics = errors.slice(0, maxDiagnostics).map((error) => ({
    place: getLocationAtOffset(text, error.pos[0], file),
    message: describeYamlError(text, error),
  }));
  if (diagnostics.length > 0) throw new InvalidInputError(diagnostics, errors.length);
  visit(document, {
    Pair(_, { key }) {
      // JavaScript would silently ignore the key __proto__.
      if (!isScalar(key) || key.value === '__proto__')
        throw errorAt(
          (key as Node | null)?.range?.[0] ?? 0,
          'invalid key: a key cannot be a list, a mapping, an alias or __proto__',
        );
    },
  });
  const createAliasError = (alias: string, message: string) => {
    const offset = Math.max(0, text.indexOf(`*${alias}`));
    return errorAt(offset, describeSecretSyntaxError(text, offset) ?? message);
  };

  return {
    /** The content as plain objects, arrays and scalars. Not validated yet. An empty file is an empty mapping. */
    data: toPlainData(document, createAliasError) ?? {},
    /** Returns the position of a value or its key. A missing value falls back to the nearest existing mapping. */
    place(path: ConfigKeyPath, at: 'key' | 'value'): SourceLocation {
      const { key, value, exists } = findNode(document, path);
      // An empty value has no source text, so point at its key.
      const visible = value?.range && value.range[1] > value.range[0];
      const node = at === 'value' && exists && visible ? value : (key ?? value);
      return getLocationAtOffset(text, node?.range?.[0] ?? 0, file);
    },
    /** Checks whether the document contains a key. */
    has: (path: ConfigKeyPath): boolean => findNode(document, path).exists,
    /** Describes a value: `"10GG"`, `the number 7`, `a list`, `nothing`. */
    found(path: ConfigKeyPath): string {
      const { value, exists } = findNode(document, path);
      return exists && value ? describeNode(value) : 'nothing';
    },
  };
}

function describeYamlError(text: string, { code, message, pos: [offset] }: YAMLError): string {
  if (code === 'MULTIPLE_DOCS') return 'multiple YAML documents (separated by ---) are not supported';
  const [key = ''] = /^[^\s:,}]*/.exec(text.slice(offset, offset + 100)) ?? [];
  if (code === 'DUPLICATE_KEY') return `duplicate key ${quoteForMessage(key)}`;
  return describeSecretSyntaxError(text, offset) ?? `invalid YAML: ${toPrintableExcerpt(message, 300)}`;
}

/** Registers the secrets in `fencing.options`. This precedes validation, whose errors quote values. */
function registerFencingSecrets(document: Document.Parsed): void {
  const { value: options, exists } = findNode(document, ['fencing', 'options']);
  if (!exists || !isMap(options)) return;
  for (const { key, value } of options.items) {
    const node = isAlias(value) ? value.resolve(document) : value;
    if (isScalar(key) && isScalar(node)) registerOptionSecrets(key.toString(), node.toString());
  }
}

/** Describes a syntax error in a secret, such as `password: !abc`, which the parser's own message would quote. */
function describeSecretSyntaxError(text: string, offset: number): string | undefined {
  const line = text.slice(text.lastIndexOf('\n', offset) + 1, offset);
  const key = [...line.matchAll(/\b([\w-]+)["']?: /g)].at(-1)?.[1] ?? '';
  return isSecretName(key) ? `invalid YAML in the value of ${quoteForMessage(key)}; check its quoting` : undefined;
}

/** Returns the offset at which nesting gets too deep. Uses Parser, as parseDocument would overflow the stack. */
function findExcessiveNesting(text: string): number | undefined {
  const parser = new Parser();
  for (const lexeme of new Lexer().lex(text)) {
    // The parser's results are not needed, only the number of open levels.
    for (const _ of parser.next(lexeme));
    if (parser.stack.length > MAX_DEPTH) return parser.offset;
  }
  return undefined;
}

/** Converts YAML to plain data. Rejects unknown aliases and excessive alias expansion (“billion laughs”). */
function toPlainData(document: Document.Parsed, createError: (alias: string, message: string) => Error): unknown {
  try {
    return document.toJS({ maxAliasCount: MAX_ALIASES });
  } catch (error) {
    if (!(error instanceof ReferenceError)) throw error;
    throw createError(
      /: (\S+)$/.exec(error.message)?.[1] ?? '',
      `invalid alias: ${toPrintableExcerpt(error.message, 300)}`,
    );
  }
}

/** Finds the key and value at a path, following aliases. `exists` is false if only a prefix of the path matches. */
function findNode(document: Document.Parsed, path: ConfigKeyPath) {
  const resolveAlias = (node: unknown) => (isAlias(node) ? node.resolve(document) : node) as Node | undefined;
  let key: Node | undefined;
  let value = resolveAlias(document.contents);
  for (const part of path) {
    const pair = isMap(value)
      ? value.items.find((item) => isScalar(item.key) && (item.key.value === null ? '' : item.key.toString()) === part)
      : undefined;
    // In `guests: [molly, rei]`, each list item acts as a guest's key.
    const name = isSeq(value) ? value.items.find((item) => isScalar(item) && item.value === part) : undefined;
    if (name && typeof part === 'string')
      return { key: name as Node, value: name as Node, exists: part === path.at(-1) };
    const next = isSeq(value) ? value.items[Number(part)] : pair?.value;
    if (next === undefined) return { key, value, exists: false };
    key = pair ? (pair.key as Node) : key;
    value = resolveAlias(next);
  }
  return { key, value, exists: true };
}

function describeNode(node: Node): string {
  if (isMap(node))
    return node.items.length === 0 ? 'an empty mapping' : `a mapping with ${pluralize(node.items.length, 'key')}`;
  if (isSeq(node)) return node.items.length === 0 ? 'an empty list' : 'a list';
  if (!isScalar(node) || node.value === null) return 'nothing';
  if (typeof node.value === 'string') return quoteForMessage(node.value);
  return typeof node.value === 'number' ? `the number ${toPrintableExcerpt(node.source ?? '')}` : node.toString();
}
