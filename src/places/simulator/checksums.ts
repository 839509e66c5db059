import { createHash } from 'node:crypto';
import { type ProgramCall, fail, getopt, type ProgramHandler, succeed, type ProgramResult } from './call.ts';

const enoentMessage = 'No such file or directory';

export const sha256sum: ProgramHandler = ({ machine: { tree }, args }) => {
  const options = getopt(args, ['--check', '-c', '--strict']);
  if (!options.has('--check', '-c'))
    return printEachFile({ tree, args: options.operands }, (bytes, path) => `${sha256(bytes)}  ${path}\n`);
  const lines = tree
    .readText(options.operands[0] ?? '')
    ?.split('\n')
    .filter(Boolean);
  if (!lines) return fail(1, `sha256sum: ${options.operands[0]}: ${enoentMessage}`);
  const mismatches = lines.filter((line) => sha256(tree.read(line.slice(66)) ?? Buffer.alloc(0)) !== line.slice(0, 64));
  const report = lines.map((line) => `${line.slice(66)}: ${mismatches.includes(line) ? 'FAILED' : 'OK'}\n`).join('');
  return mismatches.length === 0
    ? succeed(report)
    : fail(1, `sha256sum: WARNING: ${mismatches.length} computed checksum did NOT match`, report);
};

export function sha256(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex');
}

/** Calls `print` for each file. As with cat(1), a missing file or a directory is an error. */
export function printEachFile(
  { tree, args }: Pick<ProgramCall['machine'], 'tree'> & { args: readonly string[] },
  print: (bytes: Buffer, path: string) => string,
  program = 'sha256sum',
): ProgramResult {
  const outputs = args.map((path) => {
    const bytes = tree.read(path);
    return bytes
      ? { out: print(bytes, path) }
      : { error: `${program}: ${path}: ${tree.isDirectory(path) ? 'Is a directory' : enoentMessage}\n` };
  });
  const stdout = outputs.map(({ out = '' }) => out).join('');
  const stderr = outputs.map(({ error = '' }) => error).join('');
  return { code: stderr ? 1 : 0, stdout, stderr };
}

export function md5(bytes: Uint8Array | string): string {
  return createHash('md5').update(bytes).digest('hex');
}
