import { fail, type ProgramResult } from './call.ts';
import type { SimulatedWorld } from './world.ts';

/** For each program that modifies files, selects the paths that it writes to. */
const writeTargetsByProgram: Readonly<Record<string, (operands: readonly string[]) => readonly string[]>> = {
  chmod: (operands) => operands.slice(1),
  cp: (operands) => operands.slice(-1),
  dd: (operands) => operands.filter((word) => word.startsWith('of=')).map((word) => word.slice(3)),
  install: (operands) => operands.slice(-1),
  mkdir: (operands) => operands,
  mv: (operands) => operands,
  rm: (operands) => operands,
  setfattr: (operands) => operands.slice(-1),
  'ssh-keygen': (operands) => operands.slice(-1),
  touch: (operands) => operands,
  write: (operands) => operands,
  'apt-get': () => ['/etc'],
  chkconfig: () => ['/etc'],
};

/** Returns an EROFS failure if the command would write to a read-only filesystem. */
export function findReadOnlyError(
  { faults }: SimulatedWorld,
  [program = '', ...args]: readonly string[],
): ProgramResult | undefined {
  const targets = writeTargetsByProgram[program]?.(args.filter((arg) => !arg.startsWith('-'))) ?? [];
  const target = targets.find((path) =>
    faults.readOnly?.some((directory) => path === directory || path.startsWith(`${directory}/`)),
  );
  return target === undefined ? undefined : fail(1, `${program}: '${target}': Read-only file system`);
}
