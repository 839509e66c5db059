import { lstatSync } from 'node:fs';
import { printEachFile, sha256sum } from './checksums.ts';
import { getGfs2Usage } from './gfs2-journals.ts';
import { UsageError, fail, getopt, type ProgramHandler, succeed } from './call.ts';
import { readRedHatHostname as redHatName, isRedHat } from './red-hat/release.ts';
import type { FileTree } from './file-tree.ts';

/** Programs that have no side effects. */

const enoentMessage = 'No such file or directory';

/** dom0 has a single 40 GiB ext4 filesystem. */
const diskBytes = 40 * 1024 ** 3;

const treeFormat = String.raw`%f %i:%u:%g:%.9Z %n\0`;

/** stat(1) with `treeFormat`. All files belong to root. */
function printTreeEntries(tree: FileTree, paths: readonly string[]) {
  let [stdout, stderr] = ['', ''];
  for (const path of paths) {
    const found = tree.has(path) && lstatSync(tree.realPath(path, true));
    if (found) stdout += `${found.mode.toString(16)} ${found.ino}:0:0:${found.ctimeMs / 1000} ${path}\0`;
    else stderr += `stat: cannot statx '${path}': ${enoentMessage}\n`;
  }
  return { code: stderr ? 1 : 0, stdout, stderr };
}

const stat: ProgramHandler = ({ machine: { tree }, args }) => {
  const options = getopt(args, [], ['-c', '--printf']);
  if (options.value('--printf') === treeFormat) return printTreeEntries(tree, options.operands);
  if (options.value('-c') !== '%Y') throw new UsageError(`only -c %Y and --printf '${treeFormat}' are simulated`);
  let stdout = '';
  for (const path of options.operands) {
    const found = tree.stat(path);
    if (!found) return fail(1, `stat: cannot statx '${path}': ${enoentMessage}`, stdout);
    stdout += `${Math.floor(found.mtimeMs / 1000)}\n`;
  }
  return succeed(stdout);
};

const df: ProgramHandler = ({ world, machine: { tree, running }, args }) => {
  const options = getopt(args, ['-P', '-T'], ['-B']);
  const type = options.has('-T') ? 'ext4 ' : '';
  const unit = Number(options.value('-B') ?? 1024);
  const missing = options.operands.filter((path) => !tree.has(path));
  const shared = running?.mounts?.find(({ at }) => at === options.operands[0]);
  const usage = shared && getGfs2Usage(world, shared.image);
  const used = usage?.used ?? sumAllocatedBytes(tree, '/');
  const size = usage?.size ?? diskBytes;
  const row =
    `/dev/xvda ${type}${[size, used, size - used].map((bytes) => Math.ceil(bytes / unit)).join(' ')} ` +
    `${Math.ceil((100 * used) / size)}% /\n`;
  const header =
    `Filesystem ${options.has('-T') ? 'Type ' : ''}` +
    `${unit === 1024 ? '1024' : unit}-blocks Used Available Capacity Mounted on\n`;
  const existingCount = options.operands.length - missing.length;
  return {
    code: missing.length > 0 ? 1 : 0,
    stdout: existingCount > 0 ? header + row.repeat(existingCount) : '',
    stderr: missing.map((path) => `df: ${path}: ${enoentMessage}\n`).join(''),
  };
};

/** Returns the bytes allocated under a directory, excluding holes. */
function sumAllocatedBytes(tree: FileTree, path: string): number {
  return (tree.list(path) ?? []).reduce((sum, name) => {
    const childPath = `${path === '/' ? '' : path}/${name}`;
    const stats = lstatSync(tree.realPath(childPath, true), { throwIfNoEntry: false });
    if (!stats) return sum;
    return sum + (stats.isDirectory() ? sumAllocatedBytes(tree, childPath) : stats.blocks * 512);
  }, 0);
}

const tail: ProgramHandler = ({ machine, args }) => {
  const options = getopt(args, [], ['-n']);
  const lines = Number(options.value('-n') ?? 10);
  return printEachFile(
    { tree: machine.tree, args: options.operands },
    (bytes) =>
      bytes
        .toString()
        .split(/(?<=\n)/)
        .slice(-lines)
        .join(''),
    'tail',
  );
};

const cat: ProgramHandler = ({ machine, args, input }) => {
  const { operands } = getopt(args, []);
  return operands.length === 0
    ? succeed(input.toString())
    : printEachFile({ tree: machine.tree, args: operands }, (bytes) => bytes.toString(), 'cat');
};

const ls: ProgramHandler = ({ machine: { tree }, args }) => {
  const options = getopt(args, ['-1', '-A', '-a']);
  const [path = '/root'] = options.operands;
  const names = tree.list(path) ?? (tree.has(path) ? [path] : undefined);
  if (!names) return fail(2, `ls: cannot access '${path}': ${enoentMessage}`);
  return succeed(
    names
      .filter((name) => options.has('-A', '-a') || !name.startsWith('.'))
      .map((name) => `${name}\n`)
      .join(''),
  );
};

const readlink: ProgramHandler = ({ machine: { tree }, args: [flag, path = ''] }) => {
  if (flag !== '-m') throw new UsageError('only -m is simulated');
  return succeed(`${tree.canonicalize(path)}\n`);
};

const id: ProgramHandler = ({ args }) => {
  const options = getopt(args, ['-u', '-n']);
  if (options.has('-u')) return succeed(options.has('-n') ? 'root\n' : '0\n');
  return succeed('uid=0(root) gid=0(root) groups=0(root)\n');
};

const readHostname = (tree: FileTree) =>
  isRedHat(tree) ? redHatName(tree) : tree.readText('/etc/hostname')?.trim() || 'localhost';

const uname: ProgramHandler = ({ machine: { tree }, args }) => {
  if (args.join(' ') === '-m') return succeed('x86_64\n');
  if (args.join(' ') !== '-n') throw new UsageError('only -n and -m are simulated');
  return succeed(`${readHostname(tree)}\n`);
};

const test: ProgramHandler = ({ machine: { tree }, args: [flag, path = ''] }) => {
  if (flag !== '-e' && flag !== '-w') throw new UsageError('only -e and -w are simulated');
  return { code: tree.has(path) ? 0 : 1 };
};

/**
 * grep(1) in two forms:
 * - `-rsH TEXT DIRECTORY` (or `^TEXT`) searches recursively, without following symlinks
 * - `-aoE PATTERN FILE` prints the matching parts of a file
 */
const grep: ProgramHandler = ({ machine: { tree }, args }) => {
  const options = getopt(args, ['-r', '-s', '-H', '-a', '-o', '-E']);
  const [pattern = '', directory = ''] = options.operands;
  if (options.has('-a') && options.has('-o') && options.has('-E')) {
    const text = tree.readText(directory);
    if (text === undefined) return fail(2, `grep: ${directory}: ${enoentMessage}`);
    const found = text.match(new RegExp(pattern.replaceAll('[:space:]', String.raw`\s`), 'gm')) ?? [];
    return found.length > 0 ? succeed(found.map((match) => `${match}\n`).join('')) : { code: 1 };
  }
  if (!options.has('-r') || !options.has('-H') || !/^\^?[\w ,.:#='-]*$/.test(pattern))
    throw new UsageError('simulated with -rsH TEXT DIRECTORY only');
  if (!tree.has(directory)) return fail(2, options.has('-s') ? '' : `grep: ${directory}: ${enoentMessage}`);
  const found = listFilesRecursively(tree, directory).flatMap((path) => {
    const lines = (tree.readText(path) ?? '').split('\n').filter((line) => new RegExp(pattern).test(line));
    return lines.map((line) => `${path}:${line}\n`);
  });
  return found.length > 0 ? succeed(found.join('')) : { code: 1 };
};

/** Lists the files under a directory, without following symlinks. */
function listFilesRecursively(tree: FileTree, directory: string): readonly string[] {
  return (tree.list(directory) ?? []).flatMap((name) => {
    const path = `${directory}/${name}`;
    if (lstatSync(tree.realPath(path, true), { throwIfNoEntry: false })?.isSymbolicLink()) return [];
    const stat = tree.stat(path);
    if (stat?.isDirectory()) return listFilesRecursively(tree, path);
    return stat?.isFile() ? [path] : [];
  });
}

/** date(1) +%s. All machines have the same clock. */
const date: ProgramHandler = ({ world, args }) =>
  args.join(' ') === '+%s' ? succeed(`${world.state.clock}\n`) : fail(1, 'date: only +%s is simulated');

export const readOnlyPrograms: Readonly<Record<string, ProgramHandler>> = {
  cat,
  date,
  df,
  sync: () => succeed(),
  echo: ({ args }) => succeed(`${args.join(' ')}\n`),
  grep,
  id,
  ls,
  readlink,
  sha256sum,
  stat,
  tail,
  test,
  true: () => succeed(),
  uname,
};
