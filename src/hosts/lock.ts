import { createInterface } from 'node:readline';
import { execa } from 'execa';
import { Held, LabError } from '../model/errors.ts';
import type { Argv, Lock } from '../model/host.ts';
import { sh } from '../model/sh.ts';
import type { Channel } from './channel.ts';
import { quoteWord } from './quote.ts';
import type { Scriptlet } from './scriptlets.ts';
import { sshError } from './ssh-error.ts';
import lockScript from './lock.sh';

/** The file of the work lock (lock.sh) has the name of the lab's lock file with this suffix. */
const workSuffix = '.work';

/** In seconds. If an earlier run was killed, and one of its commands still runs, lab waits this long for the command. */
const leftoverTimeoutSeconds = 900;

export interface LockRequest {
  readonly path: string;
  /** The text in the lock file, which tells other runs who holds the lock. */
  readonly owner: string;
  /** Called once if lab has to wait for a command of a killed run. */
  readonly onWait: (says: string) => void;
}

/**
 * A shell script that runs the command $@, and shares the work lock on the file $0 until the command has ended. The command does not
 * inherit the lock's descriptor, because a daemon that it starts would keep the lock. After SIGTERM, the shell still waits for the command.
 * `exit` keeps the shell from replacing itself with the command, which would end the lock.
 */
const workLockScript = 'exec 8>> "$0" && flock -s 8 || exit; trap : TERM; "$@" 8>&-; exit';

export function withWorkLock(lockFile: string, argv: Argv): Argv {
  return ['sh', '-c', workLockScript, `${lockFile}${workSuffix}`, ...argv];
}

/** Reads who holds a lock. The holder is the process that has the lock file open as descriptor 9 (lock.sh). */
export const lockHolderScript = (path: string): Scriptlet<string | undefined> => ({
  text: `for fd in /proc/[0-9]*/fd/9; do [ "$fd" -ef ${quoteWord(path)} ] && exec cat ${quoteWord(path)}; done`,
  read: ({ stdout }) => stdout.toString() || undefined,
});

/** Takes a lock and holds it until its release. @throws Held, Unreachable; LabError if there can be no lock file */
export async function takeLock(channel: Channel, host: string, { path, owner, onWait }: LockRequest): Promise<Lock> {
  const argv = sh(lockScript, path, `${path}${workSuffix}`, owner, String(leftoverTimeoutSeconds));
  const [program, ...args] = channel.wrap(argv);
  const holder = execa(program, args, { stdin: 'pipe', reject: false, detached: true });
  holder.stdin.on('error', () => {}); // Ignore the error, because the exit code tells more.
  const leftover = `an earlier run was killed, and one of its commands still runs on ${host}`;
  const held = new Promise<'held'>((resolve) => {
    const lines = createInterface({ input: holder.stdout });
    lines.on('line', (line) => line === 'held' && resolve(line));
    lines.once('line', (line) => {
      if (line === 'waiting') onWait(`${leftover}; waiting up to ${leftoverTimeoutSeconds / 60} minutes for it`);
    });
  });
  const result = await Promise.race([held, holder]);
  if (result !== 'held') {
    const { exitCode, stdout, stderr } = result;
    if (exitCode === 44)
      throw new Held(
        `another run holds the lab: ${stdout.trim() || 'it did not say who'}`,
        'wait for it to end, or stop it',
      );
    if (exitCode === 45) throw new Held(leftover, `find the command with: ps axfww | grep -A 1 ${path}${workSuffix}`);
    // The script exits with 1 if it cannot open the lock file. All other codes come from ssh.
    if (exitCode !== 1) throw sshError(host, stderr, exitCode);
    throw new LabError(`on ${host}: cannot take the lock ${path}: ${stderr.trim()}`);
  }
  let isReleased = false;
  return {
    onLost: (lost) => void holder.then(() => isReleased || lost()),
    async release(gone = false) {
      isReleased = true;
      holder.stdin.end(gone ? 'gone\n' : '');
      await holder;
    },
  };
}
