import { chmodSync, lstatSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError, fail, getopt, type ProgramHandler, succeed } from './call.ts';

export const chmod: ProgramHandler = ({ machine: { tree }, args }) => {
  const options = getopt(args, ['-R']);
  const [mode = '', ...paths] = options.operands;
  const change = (path: string): void => {
    const real = tree.realPath(path);
    const stat = statSync(real);
    chmodSync(real, applyMode(mode, stat.mode & 0o7777, stat.isDirectory()));
    if (options.has('-R') && stat.isDirectory()) {
      for (const name of readdirSync(real)) {
        const childPath = join(path, name);
        if (!lstatSync(tree.realPath(childPath, true)).isSymbolicLink()) change(childPath);
      }
    }
  };
  for (const path of paths) {
    if (!tree.has(path)) return fail(1, `chmod: cannot access '${path}': No such file or directory`);
    change(path);
  }
  return succeed();
};

/**
 * Returns the mode that results from an octal mode or from clauses such as `u=rwX,go=rX`.
 * @throws UsageError for any other syntax
 */
function applyMode(text: string, old: number, isDirectory: boolean): number {
  if (/^[0-7]{3,4}$/.test(text)) return parseOctalMode(text);
  let mode = old;
  for (const clause of text.split(',')) {
    const [, who = '', permissions] = /^([ugo]+)=([rwX]*)$/.exec(clause) ?? [];
    if (permissions === undefined) throw new UsageError(`invalid mode: ‘${text}’`);
    const executable = permissions.includes('X') && (isDirectory || (old & 0o111) !== 0);
    const bits = (permissions.includes('r') ? 4 : 0) + (permissions.includes('w') ? 2 : 0) + (executable ? 1 : 0);
    for (const letter of who) {
      const shift = 3 * 'ogu'.indexOf(letter);
      mode = (mode & ~(7 << shift)) | (bits << shift);
    }
  }
  return mode;
}

/** @throws UsageError */
export function parseOctalMode(text: string): number {
  if (!/^[0-7]{3,4}$/.test(text)) throw new UsageError(`invalid mode ‘${text}’`);
  return Number.parseInt(text, 8);
}
