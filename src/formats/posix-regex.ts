/*
 * Converts POSIX extended regular expressions (regex(7)), as glibc's regcomp(3) reads them in the C locale. JavaScript
 * reads much of the same text differently: `[[:digit:]]`, `[\d]`, `\d`, `a+?`, `a{,2}` and `(?:a)`, for example.
 */

const characterClasses: ReadonlyMap<string, string> = new Map([
  ['alnum', '0-9A-Za-z'],
  ['alpha', 'A-Za-z'],
  ['blank', ' \\t'],
  ['cntrl', '\\0-\\x1f\\x7f'],
  ['digit', '0-9'],
  ['graph', '!-~'],
  ['lower', 'a-z'],
  ['print', ' -~'],
  ['punct', '!-/:-@\\[-`{-~'],
  ['space', ' \\t-\\r'],
  ['upper', 'A-Z'],
  ['xdigit', '0-9A-Fa-f'],
]);

/** The anchors, including GNU's. None of them may be repeated. */
const anchors: ReadonlyMap<string, string> = new Map([
  ['^', '^'],
  ['$', '$'],
  ['\\`', '^'],
  ["\\'", '$'],
  ['\\b', '\\b'],
  ['\\B', '\\B'],
  ['\\<', '\\b(?=\\w)'],
  ['\\>', '\\b(?<=\\w)'],
]);

/** Matches one member of a bracket expression: `[:class:]`, `[=c=]`, `[.c.]` or a character. */
const member = /\[:[^]*?:\]|\[=[^]*?=\]|\[\.[^]*?\.\]|(?!\[[:=.])[^]/.source;

/** Matches a bracket expression, an interval, an escape or a character. A `]` that comes first is a member. */
const tokenPattern = /\[\^?\]?(?:\[([:=.])[^]*?\1\]|[^\]])*\]?|\{\d*,?\d*\}|\\?[^]/g;

/** Converts a member that stands for one character. */
function convertCharacter(text: string): string {
  const character = /^\[[=.](.)[=.]\]$/.exec(text)?.[1] ?? text;
  if (character.length !== 1) throw new SyntaxError(`${text} is not a character`);
  return RegExp.escape(character);
}

function convertBracket(token: string): string {
  const [, negation, body] = /^\[(\^|(?!\^))([^]+)\]$/.exec(token) ?? [];
  if (body === undefined) throw new SyntaxError('unmatched [');
  const items = [...body.matchAll(new RegExp(`(${member})(?:-(${member}))?`, 'gy'))];
  if (items.map(([text]) => text).join('') !== body) throw new SyntaxError('unmatched [');
  const converted = items.map(([, first = '', last], n) => {
    if (first === '-' && n > 0 && (last !== undefined || n < items.length - 1)) throw new SyntaxError('invalid range');
    if (last !== undefined) return `${convertCharacter(first)}-${convertCharacter(last)}`;
    return (first.startsWith('[:') && characterClasses.get(first.slice(2, -2))) || convertCharacter(first);
  });
  return `[${negation ?? ''}${converted.join('')}]`;
}

function convertAtom(token: string): string {
  if (token.startsWith('[')) return convertBracket(token);
  if (token.startsWith('{') || token === '\\') throw new SyntaxError(`unexpected ${token}`);
  if (token === '.' || /^\\[wWsS]$/.test(token)) return token;
  // The group keeps a digit that follows out of the back-reference.
  return /^\\[1-9]$/.test(token) ? `(?:${token})` : RegExp.escape(token.slice(-1));
}

/**
 * Compiles a POSIX extended regular expression.
 * @throws SyntaxError if it is invalid
 */
export function compilePosixRegex(pattern: string): RegExp {
  const parts: string[] = [];
  /** The index in `parts` of each unclosed parenthesis. */
  const groups: number[] = [];
  let canRepeat = false;
  for (const [token] of pattern.matchAll(tokenPattern)) {
    const isRepetition = /^([*+?]|\{.+\})$/.test(token);
    const closesGroup = token === ')' && groups.length > 0;
    const operator = token === '(' || token === '|' ? token : anchors.get(token);
    if (isRepetition && !canRepeat) throw new SyntaxError(`nothing to repeat before ${token}`);
    if (token === '(') groups.push(parts.length);
    // The group makes a second operator repeat the first, instead of making it lazy.
    if (isRepetition) parts.push(`(?:${parts.pop() ?? ''})${token.replace('{,', '{0,')}`);
    else if (closesGroup) parts.push(`${parts.splice(groups.pop() ?? 0).join('')})`);
    else parts.push(operator ?? convertAtom(token));
    canRepeat = operator === undefined;
  }
  return new RegExp(parts.join(''), 'su');
}
