import { chmodSync, existsSync, linkSync, lstatSync, readdirSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { UsageError, fail, getopt, type ProgramHandler, succeed } from './call.ts';
import { chmod, parseOctalMode } from './chmod.ts';

/** Programs from coreutils 9.1 that modify files. */

const enoentMessage = 'No such file or directory';

const mkdir: ProgramHandler = ({ machine: { tree }, args }) => {
  const options = getopt(args, ['-p'], ['-m']);
  const mode = options.value('-m');
  for (const path of options.operands) {
    if (tree.has(path) && !(options.has('-p') && tree.isDirectory(path)))
      return fail(1, `mkdir: cannot create directory ‘${path}’: File exists`);
    if (!options.has('-p') && !tree.isDirectory(dirname(path)))
      return fail(1, `mkdir: cannot create directory ‘${path}’: ${enoentMessage}`);
    tree.makeDirectory(path, mode === undefined ? 0o755 : parseOctalMode(mode));
  }
  return succeed();
};

const rm: ProgramHandler = ({ world, machine, args, midway }) => {
  const options = getopt(args, ['-r', '-f', '-R', '--one-file-system']);
  const recursive = options.has('-r', '-R');
  for (const path of options.operands) {
    const realPath = machine.tree.realPath(path, true);
    const stat = lstatSync(realPath, { throwIfNoEntry: false });
    if (!stat && options.has('-f')) continue;
    if (!stat) return fail(1, `rm: cannot remove '${path}': ${enoentMessage}`);
    if (stat.isDirectory() && !recursive) return fail(1, `rm: cannot remove '${path}': Is a directory`);
    // Remove half the entries first, to simulate rm being killed partway through.
    if (stat.isDirectory())
      for (const name of takeFirstHalf(readdirSync(realPath))) machine.tree.remove(join(path, name));
    midway();
    machine.tree.remove(path);
    if (machine.name === 'dom0') world.images.clear(path);
  }
  return succeed();
};

/** find(1) with `PATH -xdev -delete`. Nothing is ever mounted below PATH. */
const find: ProgramHandler = (call) => {
  const [path = '', ...expression] = call.args;
  if (expression.join(' ') !== '-xdev -delete') throw new UsageError('only PATH -xdev -delete is simulated');
  if (!call.machine.tree.has(path)) return fail(1, `find: '${path}': ${enoentMessage}`);
  return rm({ ...call, args: ['-r', path] });
};

function takeFirstHalf<T>(items: readonly T[]): readonly T[] {
  return items.slice(0, Math.ceil(items.length / 2));
}

/** mv(1). With -n, it keeps an existing target and exits with 0. So does -i, since the prompt goes unanswered. */
const mv: ProgramHandler = (call) => {
  const { world, machine, args } = call;
  const options = getopt(args, ['-f', '-i', '-n', '-T']);
  const [from, target] = options.operands;
  if (from === undefined || target === undefined || options.operands.length > 2)
    throw new UsageError('missing file operand, or more than two (not simulated)');
  const { tree } = machine;
  if (!existsSync(tree.realPath(from, true))) return fail(1, `mv: cannot stat '${from}': ${enoentMessage}`);
  const to = tree.isDirectory(target) && !options.has('-T') ? join(target, from.split('/').at(-1) ?? '') : target;
  if (tree.isDirectory(to) && !tree.isDirectory(from))
    return fail(1, `mv: cannot overwrite directory '${to}' with non-directory`);
  if (!tree.isDirectory(dirname(to))) return fail(1, `mv: cannot move '${from}' to '${to}': ${enoentMessage}`);
  if (options.has('-n') && tree.has(to)) return succeed();
  if (options.has('-i') && tree.has(to)) return succeed('', `mv: overwrite '${to}'? `);
  if (machine.name !== 'dom0') {
    renameSync(tree.realPath(from, true), tree.realPath(to, true));
    return succeed();
  }
  const intent = { from, to, withFiles: world.images.findFilesystemRoot(from) !== undefined };
  world.state.intent = intent;
  world.save();
  renameSync(tree.realPath(from, true), tree.realPath(to, true));
  call.midway();
  world.images.recordRename(intent);
  world.images.completeRename();
  return succeed();
};

const install: ProgramHandler = (call) => {
  const { world, machine, args, midway } = call;
  const { tree } = machine;
  const options = getopt(args, ['-D', '-d'], ['-m', '-o', '-g']);
  for (const owner of options.values('-o', '-g'))
    if (owner !== 'root') return fail(1, `install: invalid user ‘${owner}’`);
  const mode = parseOctalMode(options.value('-m') ?? '0755');
  if (options.has('-d')) {
    for (const path of options.operands) {
      tree.makeDirectory(path);
      chmodSync(tree.realPath(path), mode);
    }
    return succeed();
  }
  const [from, to] = options.operands;
  if (from === undefined || to === undefined || options.operands.length > 2)
    throw new UsageError('missing file operand, or more than two (not simulated)');
  let bytes: Buffer | undefined;
  if (from === '/dev/null') bytes = Buffer.alloc(0);
  else if (from === '/dev/stdin') bytes = call.input;
  else bytes = tree.read(from);
  if (!bytes) return fail(1, `install: cannot stat '${from}': ${enoentMessage}`);
  if (!options.has('-D') && !tree.isDirectory(dirname(to)))
    return fail(1, `install: cannot create regular file '${to}': ${enoentMessage}`);
  // install(1) is not atomic: it removes the target, then writes a new file that starts out private.
  tree.makeDirectory(dirname(to));
  tree.remove(to);
  if (machine.name === 'dom0') delete world.state.xattrs[to];
  writeFileSync(tree.realPath(to), bytes.subarray(0, bytes.length / 2), { mode: 0o600 });
  midway();
  writeFileSync(tree.realPath(to), bytes);
  chmodSync(tree.realPath(to), mode);
  tree.touch(to);
  return succeed();
};

const touch: ProgramHandler = ({ machine: { tree }, args }) => {
  for (const path of getopt(args, []).operands) {
    if (!tree.isDirectory(dirname(path))) return fail(1, `touch: cannot touch '${path}': ${enoentMessage}`);
    if (!tree.has(path)) tree.write(path, '');
    tree.touch(path);
  }
  return succeed();
};

const rmdir: ProgramHandler = ({ machine: { tree }, args }) => {
  for (const path of getopt(args, []).operands) {
    const names = tree.list(path);
    if (!names)
      return fail(1, `rmdir: failed to remove '${path}': ${tree.has(path) ? 'Not a directory' : enoentMessage}`);
    if (names.length > 0) return fail(1, `rmdir: failed to remove '${path}': Directory not empty`);
    tree.remove(path);
  }
  return succeed();
};

/** ln(1). Creates a hard link, which shares the file's extended attributes, or a symlink with -s. */
const ln: ProgramHandler = ({ world, machine: { name, tree }, args }) => {
  const options = getopt(args, ['-s', '-f']);
  const [from, to] = options.operands;
  if (from === undefined || to === undefined) throw new UsageError('missing file operand');
  if (tree.has(to)) return fail(1, `ln: failed to create link '${to}': File exists`);
  if (options.has('-s')) {
    tree.link(to, from);
    return succeed();
  }
  if (!tree.has(from)) return fail(1, `ln: failed to access '${from}': ${enoentMessage}`);
  linkSync(tree.realPath(from), tree.realPath(to));
  const { xattrs } = world.state;
  if (name === 'dom0' && xattrs[from]) xattrs[to] = xattrs[from];
  return succeed();
};

/** sed(1) with `-i s/TEXT/TEXT/ FILE`. */
const sed: ProgramHandler = ({ machine: { tree }, args: [flag, script = '', path = ''] }) => {
  const [, from, to = ''] = /^s\/([\w"]+)\/([\w"]+)\/$/.exec(script) ?? [];
  if (flag !== '-i' || from === undefined) throw new UsageError('only -i s/TEXT/TEXT/ is simulated');
  const text = tree.readText(path);
  if (text === undefined) return fail(2, `sed: can't read ${path}: No such file or directory`);
  tree.write(path, text.replaceAll(from, to), (tree.stat(path)?.mode ?? 0) & 0o777);
  return succeed();
};

export const filePrograms: Readonly<Record<string, ProgramHandler>> = {
  sed,
  chmod,
  find,
  install,
  ln,
  mkdir,
  mv,
  rm,
  rmdir,
  touch,
};
