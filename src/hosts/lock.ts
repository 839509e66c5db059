import { createInterface } from 'node:readline';
import { execa } from 'execa';
import { Held, LabError } from '../model/errors.ts';
import type { Argv, Lock } from '../model/host.ts';
import type { Channel } from './channel.ts';
import { quoteWord } from './quote.ts';
import type { Scriptlet } from './scriptlets.ts';
import { sshError } from './ssh-error.ts';

/** The file of the work lock (see `script`) has the name of the lab's lock file with this suffix. */
const workSuffix = '.work';

/** In seconds. If an earlier run was killed, and one of its commands still runs, lab waits this long for the command. */
const leftoverTimeoutSeconds = 900;

/**
 * Takes the lock of a lab: holds flock(1) on the file $1 until stdin ends. So the lock ends when lab ends or loses the connection. The script writes
 * $2 into the file, which tells other runs who has the lock. After `lab destroy`, a line arrives on stdin, and the script removes the file.
 *
 * There is a second lock, the work lock. Each command of a run shares it while the command runs (`withWorkLock`). If a run is killed, its last
 * command may go on, and the script of the next run waits here until the work lock is free. During the wait, the script prints a line every 5 s. If
 * lab has ended meanwhile, the broken pipe ends the script.
 *
 * Exit codes: 44 if another run has the lock, 45 if the wait took too long.
 */
const script = `seconds=${leftoverTimeoutSeconds}
[ -d "\${1%/*}" ] || mkdir -p "\${1%/*}" || exit 1
# Only the owner may open the files, because flock(1) needs no more than the right to read. chmod is for the files of an earlier lab.
umask 077
exec 9>> "$1" 8>> "$1${workSuffix}" && chmod 600 "$1" "$1${workSuffix}" || exit 1
flock -n 9 || { cat "$1"; exit 44; }
# The previous holder may have deleted the file after we opened it. Then this lock protects nothing.
[ /proc/self/fd/9 -ef "$1" ] || exit 44
printf '%s' "$2" > "$1"
until flock -w 5 8; do
  echo waiting
  seconds=$((seconds - 5))
  [ $seconds -gt 0 ] || exit 45
done
exec 8>&-
echo held
if read -r gone; then
  rm -f "$1" "$1${workSuffix}"
  # The directory stays if other files are in it.
  rmdir --ignore-fail-on-non-empty "\${1%/*}"
else
  : > "$1"
fi`;

export interface LockRequest {
  readonly path: string;
  /** The text in the lock file, which tells other runs who holds the lock. */
  readonly owner: string;
  /** Called once if lab has to wait for a command of a killed run. */
  onWait(says: string): void;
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

/** Reads who holds a lock. The holder is the process that has the lock file open as descriptor 9 (see `script`). */
export const lockHolderScript = (path: string): Scriptlet<string | undefined> => ({
  text: `for fd in /proc/[0-9]*/fd/9; do [ "$fd" -ef ${quoteWord(path)} ] && exec cat ${quoteWord(path)}; done`,
  read: ({ stdout }) => stdout.toString() || undefined,
});

/** Takes a lock and holds it until its release. @throws Held, Unreachable; LabError if there can be no lock file */
export async function takeLock(channel: Channel, host: string, { path, owner, onWait }: LockRequest): Promise<Lock> {
  const [program, ...args] = channel.wrap(['sh', '-c', script, 'sh', path, owner]);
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
