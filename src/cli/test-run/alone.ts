import { spawn } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Lab } from '../../lab/lab.ts';
import { Held, LabError } from '../../model/errors.ts';
import type { BoxPaths } from '../../sandbox/box/paths.ts';
import endBox from '../../sandbox/box/end-box.sh';
import { stateDirectory } from '../../sandbox/machines.ts';
import { sharedConnection } from '../places/users-hosts.ts';
import { sshDirectory } from '../ssh-config.ts';

/**
 * Holds flock(1) on the file $0 until stdin ends. The kernel closes this pipe when lab ends, also after SIGKILL. Then the script kills what this run
 * still does on the further clusters: all programs that have LAB_JOB=$1 in their environment (jobs.ts). At last it ends the boxes in the other arguments.
 * Only the owner may open the file, because everybody who can read it can lock it.
 * If the script cannot use the file, it prints why on stdout. Its stderr goes nowhere, because the rest runs after lab has ended.
 */
const script = `${endBox}umask 077
{ command exec 9>> "$0" && chmod 600 "$0" && flock -w 20 9; } 2>&1 || exit
echo held
read -r end
job=LAB_JOB=$1
shift
while pids=$(grep -lszxF -e "$job" /proc/[0-9]*/environ | cut -d / -f 3) && [ -n "$pids" ]; do
  kill -KILL $pids
  sleep 0.1
done
for box in "$@"; do end_box "$box/"; done`;

/**
 * Lets only one `lab test` at a time use a lab, because two would reset each other's cluster.
 * @param further the boxes to end when lab ends
 * @throws Held; LabError if there can be no lock file
 */
export async function testAlone(lab: Lab, further: readonly { readonly box: BoxPaths }[]): Promise<void> {
  // A test may call `lab test` for its own cluster, through useLab(). Only tests have LAB_SEED.
  if (process.env.LAB_SEED !== undefined) return;
  const state = stateDirectory(lab.name);
  const path = join(sshDirectory({ state }), `test-${sharedConnection(lab, lab.firstHost)}.lock`);
  await mkdir(dirname(path), { recursive: true });
  const boxes = further.map(({ box }) => box.state);
  const holder = spawn('sh', ['-c', script, path, String(process.pid), ...boxes], {
    detached: true,
    stdio: ['pipe', 'pipe', 'ignore'],
  });
  const answer = await new Promise<string>((resolve, reject) => {
    holder.once('error', reject).once('close', () => resolve(''));
    holder.stdout.once('data', (bytes) => resolve(String(bytes).trim()));
  });
  if (answer === '') throw new Held(`another lab test uses the lab ${lab.name}`, 'wait for it to end, or stop it');
  if (answer !== 'held') throw new LabError(`cannot take the lock ${path}: ${answer}`);
  // Otherwise lab would wait for the script, which waits for lab.
  holder.unref();
  for (const stream of [holder.stdin, holder.stdout]) (stream as unknown as { unref(): void }).unref();
}
