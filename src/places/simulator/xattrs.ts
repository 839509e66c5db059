import { fail, getopt, type ProgramHandler, succeed } from './call.ts';

/** setfattr and getfattr from attr 2.5, for files on dom0. */

const setfattr: ProgramHandler = ({ world: { state }, machine: { tree }, args }) => {
  const options = getopt(args, [], ['-n', '-v', '-x']);
  const name = options.value('-n');
  const value = options.value('-v') ?? '';
  for (const path of options.operands) {
    if (!tree.has(path)) return fail(1, `setfattr: ${path}: No such file or directory`);
    const removed = options.value('-x');
    if (removed !== undefined) {
      const { [removed]: value, ...others } = state.xattrs[path] ?? {};
      if (value === undefined) return fail(1, `setfattr: ${path}: No such attribute`);
      state.xattrs[path] = others;
      continue;
    }
    if (name === undefined || !name.startsWith('user.')) return fail(1, `setfattr: ${path}: Operation not supported`);
    state.xattrs[path] = { ...state.xattrs[path], [name]: value };
  }
  return succeed();
};

const getfattr: ProgramHandler = ({ world: { state }, machine: { tree }, args }) => {
  const options = getopt(args, ['--only-values', '--absolute-names', '-d'], ['-n']);
  const name = options.value('-n');
  let stdout = '';
  const stderr: string[] = [];
  // If one file does not have the attribute, getfattr still prints it for the others (observed with 2.5.1).
  for (const path of options.operands) {
    const attributes = Object.entries(state.xattrs[path] ?? {}).filter(([key]) => name === undefined || key === name);
    if (!tree.has(path)) stderr.push(`getfattr: ${path}: No such file or directory`);
    else if (name !== undefined && attributes.length === 0) stderr.push(`${path}: ${name}: No such attribute`);
    else if (options.has('--only-values')) stdout += attributes.map(([, value]) => value).join('');
    else stdout += `# file: ${path}\n${attributes.map(([key, value]) => `${key}="${value}"\n`).join('')}\n`;
  }
  if (stderr.length > 0) return fail(1, stderr.join('\n'), stdout);
  return succeed(stdout);
};

export const xattrPrograms = { getfattr, setfattr };
