import type * as z from 'zod';
import { InvalidInputError, maxDiagnostics } from '../model/errors.ts';
import { describeLookalike, describeMissingSpace, quoteValueHint } from './yaml-slips.ts';
import type { ConfigKeyPath, YamlSource } from './yaml-source.ts';
import { suggestClosestName, joinWithOr, formatKeyPath, quoteForMessage } from './message-format.ts';
import type { Hint } from '../model/hint.ts';

interface ConfigErrorBase {
  readonly path: ConfigKeyPath;
  /** Set if the key is wrong, not its value. */
  readonly at?: 'key';
  readonly hint?: Hint;
}

/** A value of the wrong type, format or range. It is reported as `PATH: found X, expected Y`. */
interface InvalidValue extends ConfigErrorBase {
  /** The offending value as shown in the message. Defaults to the value in lab.yaml. */
  readonly found?: string;
  readonly expected: string;
}

/** A well-formed setting that is unsupported or conflicts with another. It is reported as `PATH: MESSAGE`. */
interface InvalidSetting extends ConfigErrorBase {
  readonly message: string;
}

/** An error in lab.yaml. */
export type ConfigError = InvalidValue | InvalidSetting;

/**
 * Combines config errors into one exception, with a line for each:
 * `lab.yaml:4:20: guests.molly.memory: found "10GG", expected a size …`.
 */
export function toInvalidInputError(source: YamlSource, errors: readonly ConfigError[]): InvalidInputError {
  const diagnostics = errors.slice(0, maxDiagnostics).map((error) => {
    const { path, at = 'value', hint } = error;
    const message = 'message' in error ? describeInvalidSetting(source, error) : describeInvalidValue(source, error);
    const place = source.place(path, at);
    return { place, message, hint: describeLookalike(source.getLine(place)) ?? hint };
  });
  return new InvalidInputError(diagnostics, errors.length);
}

const prefixWithPath = (path: ConfigKeyPath, message: string) =>
  path.length > 0 ? `${formatKeyPath(path)}: ${message}` : message;

/** Marks a key that is absent from lab.yaml as `(default)`, so that the user does not search the file for it. */
function describeInvalidSetting(source: YamlSource, { path, message }: InvalidSetting): string {
  return source.has(path) ? prefixWithPath(path, message) : `${formatKeyPath(path)} (default): ${message}`;
}

function describeInvalidValue(source: YamlSource, { path, at, found, expected }: InvalidValue): string {
  const isDefault = found !== undefined && !source.has(path);
  const value = isDefault ? `the default value ${found}` : (found ?? source.found(path));
  return prefixWithPath(at === 'key' && !isDefault ? path.slice(0, -1) : path, `found ${value}, expected ${expected}`);
}

const unquotedCommandMessage = 'YAML reads this command as a mapping, because it contains a colon and a space';

/** Detects `- echo "role: primary"`, which YAML reads as a mapping with the key `echo "role`. */
function isUnquotedCommand(path: ConfigKeyPath, value: unknown): boolean {
  if (!/(setup\.run(\.\d+)?|^cluster\.(bootstrap|rejoin)(\.\d+)?)$/.test(path.join('.'))) return false;
  const [key = '', ...others] = typeof value === 'object' ? Object.keys(value ?? {}) : [];
  return key.includes(' ') && others.length === 0;
}

/**
 * Converts Zod issues to config errors. An issue's message describes the expected value (schema/values.ts).
 * @param basePath - the key path in lab.yaml that the issues' paths are relative to
 */
export function zodIssuesToConfigErrors(
  issues: readonly z.core.$ZodIssue[],
  basePath: ConfigKeyPath = [],
): ConfigError[] {
  return issues.flatMap((issue): ConfigError[] => {
    const path = [...basePath, ...(issue.path as ConfigKeyPath)];
    const { message: expected, input } = issue;
    if (isUnquotedCommand(path, input)) return [{ path, message: unquotedCommandMessage, hint: quoteValueHint }];
    switch (issue.code) {
      case 'unrecognized_keys': {
        // For a mapping, the message lists the valid keys (schema/shapes.ts).
        const validKeys = expected.split(' ');
        return issue.keys.map((key) => ({
          path: [...path, key],
          at: 'key',
          message: `unknown key; valid keys: ${validKeys.join(', ')}`,
          hint: describeMissingSpace(key) ?? suggestClosestName(key, validKeys),
        }));
      }
      case 'invalid_key': {
        const found = `the name ${quoteForMessage(String(path.at(-1)))}`;
        return zodIssuesToConfigErrors(issue.issues).map((error) => ({ ...error, path, at: 'key', found }));
      }
      case 'invalid_union': {
        // Report errors only for the variant that the user probably intended: the one that matches the value's type
        // and recognises the most keys.
        const isUnknownKey = ({ code }: z.core.$ZodIssue) => code === 'unrecognized_keys';
        const [bestMatch] = issue.errors
          .filter((branch) => branch.every((branchIssue) => branchIssue.path.length > 0 || isUnknownKey(branchIssue)))
          .toSorted((a, b) => a.filter(isUnknownKey).length - b.filter(isUnknownKey).length);
        return bestMatch ? zodIssuesToConfigErrors(bestMatch, path) : [{ path, expected }];
      }
      case 'invalid_value': {
        const values = issue.values.map(String);
        const hint = typeof input === 'string' ? suggestClosestName(input, values) : undefined;
        return [{ path, expected: joinWithOr(values.map(quoteForMessage)), hint }];
      }
      case 'invalid_type':
        if (issue.expected !== 'object') return [{ path, expected }];
        // As above, a mapping's message lists the valid keys.
        return [{ path, expected: `a mapping (valid keys: ${expected.replaceAll(' ', ', ')})` }];
      case 'custom': {
        // With `verbatim`, the issue carries a complete message instead of the expected value.
        const { verbatim, hint }: { verbatim?: boolean; hint?: Hint } = issue.params ?? {};
        return [verbatim ? { path, message: issue.message, hint } : { path, expected, hint }];
      }
      default:
        return [{ path, expected }];
    }
  });
}
