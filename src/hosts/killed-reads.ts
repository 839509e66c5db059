import { LabError, truncateCommand } from '../model/errors.ts';
import type { CommandResult } from '../model/host.ts';
import { unwrapUserProgramArgv } from '../util/user-program.ts';

/**
 * sh(1) exits with 128 plus the signal number for a killed command. The programs that lab reads with use lower codes,
 * or 255. A user's program may use any code.
 */
const wasKilled = ({ argv, code }: CommandResult) => code > 128 && code <= 192 && !unwrapUserProgramArgv(argv);

/**
 * Repeats a read that was killed by a signal, since its output may be incomplete.
 * @throws LabError if it is killed again
 */
export async function repeatReadIfKilled(host: string, read: () => Promise<CommandResult>): Promise<CommandResult> {
  const first = await read();
  const result = wasKilled(first) ? await read() : first;
  if (!wasKilled(result)) return result;
  const command = truncateCommand(result.argv.join(' '));
  throw new LabError(
    `on ${host}: \`${command}\` was killed by a signal twice (exit code ${result.code})`,
    'the machine may be out of memory; check dmesg',
  );
}
