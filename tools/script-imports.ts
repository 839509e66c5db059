import { readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

/** The extensions of scripts that can be imported as text. Keep in sync with scripts.d.ts. */
const scriptNamePattern = /\.(sh|bash|zsh|fish|pl|py)$/;

/** A line that includes another file: `. ./kill-sandbox.sh` in sh, or `require "../system-calls.pl";` in Perl. */
const includePattern = /^(?:\. |require ")(\.\.?\/[^\s"]+)(?:";)?$/;

/** The paths of the scripts read so far, for the build manifest. */
export const scriptsRead = new Set<string>();

/** Reads a script's lines, dropping comments and blank lines and inlining includes. */
function readCodeLines(path: string): readonly string[] {
  scriptsRead.add(path);
  const lines = readFileSync(path, 'utf8').split('\n');
  return lines
    .filter((line) => !/^\s*(#|$)/.test(line))
    .flatMap((line) => {
      const included = includePattern.exec(line)?.[1];
      return included === undefined ? [line] : readCodeLines(join(dirname(path), included));
    });
}

/**
 * Returns a script's imported form: its shebang, its name as a comment, and its code.
 * @throws Error if the script has no shebang
 */
export function loadScriptText(path: string): string {
  const [interpreter = ''] = readFileSync(path, 'utf8').split('\n');
  if (!interpreter.startsWith('#!')) throw new Error(`${path} must begin with a line such as #!/bin/sh`);
  return [interpreter, `# ${basename(path)}`, ...readCodeLines(path), ''].join('\n');
}

/** A tsdown and vitest plugin that imports scripts as strings (see "Add a script" in CONTRIBUTING.md). */
export const scriptImports = {
  name: 'script-imports',
  load: {
    filter: { id: scriptNamePattern },
    handler: (path: string) => ({ code: `export default ${JSON.stringify(loadScriptText(path))};`, moduleType: 'js' }),
  },
};
