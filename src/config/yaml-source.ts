import { Composer, type CST, isMap, isScalar, isSeq, Lexer, Parser, type YAMLError } from 'yaml';
import { InvalidInputError, invalidInput, maxDiagnostics, type SourceLocation } from '../model/errors.ts';
import { createLocator } from '../util/locator.ts';
import { pluralize } from '../util/text.ts';
import { assertWithinSizeLimit } from '../util/user-files.ts';
import { toPrintableExcerpt, quoteForMessage } from './message-format.ts';
import { isSecretName } from '../model/secret-names.ts';
import { registerOptionSecrets } from '../model/secrets.ts';
import { describeLookalike, suggestSyntaxFix } from './yaml-slips.ts';
import { buildYamlTree, type ConfigKeyPath, toPlainData, type YamlDiagnostic, type YamlValue } from './yaml-tree.ts';

export type { ConfigKeyPath };

/** A typical lab.yaml is 4 levels deep. Far beyond this limit, the parser overflows the stack. */
const MAX_DEPTH = 32;

/** A stored copy of lab.yaml is longer than the original by its ownership marker and any renamed keys. */
const STORED_COPY_ALLOWANCE = 1024;

/** A parsed YAML document that can map key paths back to source positions. */
export type YamlSource = ReturnType<typeof parseYamlSource>;

/**
 * Whether a value is taken as typed, where YAML would make 123 of `00123` and 416 of `0o640`. Every other key that
 * holds text rejects a number or a boolean, because `false` is not meant as a command, nor `3` as a reason.
 */
function isTakenAsTyped(path: ConfigKeyPath): boolean {
  if (path[0] === 'fencing') return path[1] === 'options' && path.length === 3;
  return path.at(-3) === 'files' && path.at(-1) === 'mode';
}

/**
 * Parses lab.yaml, keeping source positions for error messages.
 * @param file - the filename to show in messages
 * @throws InvalidInputError unless the input is a single YAML document of plain keys and values within the limits
 */
export function parseYamlSource(input: string, file: string) {
  assertWithinSizeLimit(input.length - STORED_COPY_ALLOWANCE, 'lab.yaml', (reason) => invalidInput(file, reason));
  // A stored copy may have a byte order mark. The parser misses a lone CR, which YAML 1.2 (5.4) makes a line break.
  const text = input.replace(/^\uFEFF/, '').replace(/\r(?!\n)/g, '\n');
  const locate = createLocator(text, file);
  const getLine = ({ line = 1 }: SourceLocation) => text.split('\n', line).at(-1) ?? '';
  const createError = (problems: readonly YamlDiagnostic[], count = problems.length) => {
    const diagnostics = problems.slice(0, maxDiagnostics).map(({ offset, message, hint }) => ({
      place: locate(offset),
      message: (message.startsWith('duplicate') ? undefined : describeSecretSyntaxError(text, offset)) ?? message,
      hint: describeLookalike(getLine(locate(offset))) ?? hint,
    }));
    return new InvalidInputError(diagnostics, count);
  };

  // These options override a %YAML directive. Parser warnings, such as unknown tags, are treated as errors.
  const composer = new Composer({ schema: 'core', resolveKnownTags: false, uniqueKeys: false });
  const [document, second] = composer.compose(parseWithinDepth(text, createError), true, text.length);
  const { root, problems } = buildYamlTree(document?.contents ?? null);
  registerFencingSecrets(root);
  const errors = [...(document?.errors ?? []), ...(document?.warnings ?? [])];
  const describeSyntaxError = ({ code, message, pos: [offset] }: YAMLError): YamlDiagnostic => ({
    offset,
    message: `invalid YAML: ${toPrintableExcerpt(message, 300)}`,
    hint: suggestSyntaxFix(code, getLine(locate(offset))),
  });
  if (errors.length > 0) throw createError(errors.slice(0, maxDiagnostics).map(describeSyntaxError), errors.length);
  if (second)
    throw createError([
      { offset: second.range[0], message: 'multiple YAML documents (separated by ---) are not supported' },
    ]);
  if (problems.length > 0) throw createError(problems);

  return {
    /** The content as plain objects, arrays and scalars. Not validated yet. An empty file is an empty mapping. */
    data: toPlainData(root, isTakenAsTyped) ?? {},
    /** Returns the position of a value or its key. A missing value falls back to the nearest existing mapping. */
    place(path: ConfigKeyPath, at: 'key' | 'value'): SourceLocation {
      const { key, node, exists } = findValue(root, path);
      // An empty value has no source text, so point at its key.
      const visible = node && node.range[1] > node.range[0];
      return locate((at === 'value' && exists && visible ? node : (key ?? node))?.range[0] ?? 0);
    },
    /** Returns the text of the line at a position. */
    getLine,
    /** Checks whether the document contains a key. */
    has: (path: ConfigKeyPath): boolean => findValue(root, path).exists,
    /** Describes a value: `"10GG"`, `the number 7`, `a list`, `nothing`. */
    found(path: ConfigKeyPath): string {
      const value = findValue(root, path);
      return value.exists ? describeValue(value) : 'nothing';
    },
  };
}

/** Registers the secrets in `fencing.options`. This precedes validation, whose errors quote values. */
function registerFencingSecrets(root: YamlValue): void {
  const options = root.children.get('fencing')?.children.get('options');
  for (const [name, { node }] of options?.children ?? [])
    if (isScalar(node)) registerOptionSecrets(String(name), node.source);
}

/** Describes a syntax error in a secret, such as `password: !abc`, which the parser's own message would quote. */
function describeSecretSyntaxError(text: string, offset: number): string | undefined {
  const line = text.slice(text.lastIndexOf('\n', offset) + 1, offset);
  const key = [...line.matchAll(/\b([\w-]+)["']?: /g)].at(-1)?.[1] ?? '';
  return isSecretName(key) ? `invalid YAML in the value of ${quoteForMessage(key)}; check its quoting` : undefined;
}

/** Yields the parser's tokens, and stops before the nesting is deep enough to overflow the composer's stack. */
function* parseWithinDepth(text: string, createError: (problems: YamlDiagnostic[]) => Error): Generator<CST.Token> {
  const parser = new Parser();
  for (const lexeme of new Lexer().lex(text)) {
    yield* parser.next(lexeme);
    if (parser.stack.length > MAX_DEPTH)
      throw createError([{ offset: parser.offset, message: `the YAML is nested more than ${MAX_DEPTH} levels deep` }]);
  }
  yield* parser.end();
}

/** Finds the value at a path, with the nearest key. `exists` is false if only a prefix of the path matches. */
function findValue(root: YamlValue, path: ConfigKeyPath): YamlValue & { readonly exists: boolean } {
  let value = root;
  for (const part of path) {
    // In `guests: [molly, rei]`, each list item acts as a guest's key.
    if (isSeq(value.node) && typeof part === 'string') {
      const item = value.children.values().find(({ node }) => isScalar(node) && node.value === part);
      if (isScalar(item?.node)) return { ...item, key: item.node, exists: part === path.at(-1) };
    }
    const next = value.children.get(isSeq(value.node) ? Number(part) : part);
    if (!next) return { ...value, exists: false };
    value = { ...next, key: next.key ?? value.key };
  }
  return { ...value, exists: true };
}

function describeValue({ node, children: { size } }: YamlValue): string {
  if (isMap(node)) return size === 0 ? 'an empty mapping' : `a mapping with ${pluralize(size, 'key')}`;
  if (isSeq(node)) return size === 0 ? 'an empty list' : 'a list';
  if (!isScalar(node) || node.value === null) return 'nothing';
  if (typeof node.value === 'string') return quoteForMessage(node.value);
  return typeof node.value === 'number' ? `the number ${toPrintableExcerpt(node.source)}` : node.toString();
}
