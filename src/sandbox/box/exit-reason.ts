import type { Machine } from '../../config/lab.ts';
import { textOf } from '../../model/change.ts';
import { type Reader, sayHost } from '../../model/host.ts';
import { readProc, runningPid } from '../running-pid.ts';
import { howToLinger } from './logout.ts';
import type { BoxPaths } from './paths.ts';

/**
 * Tells why a box does not run, from the file that watch-box.sh has written.
 * @param host the machine of the box
 * @returns a sentence about "it", with a hint if the user can prevent this end. Undefined if the box runs, or never ran
 */
export async function whyBoxEnded(host: Reader, box: BoxPaths): Promise<string | undefined> {
  const [running, pidFile, bytes, bootNow] = await Promise.all([
    runningPid(host, box),
    host.stat(box.pid),
    host.readFile(box.exitReason),
    readProc(host, 'sys/kernel/random/boot_id'),
  ]);
  if (running !== undefined || bytes === undefined) return undefined;
  const [reason = '', boot] = textOf(bytes).trim().split(' ');
  if (reason !== 'running') return sayExitReason(host, box.machine, reason);
  // watch-box.sh has ended together with the box. Only end-box.sh removes the pid file.
  if (!pidFile) return 'lab switched it off, for lab sandbox down, a fault or a fencing';
  if (boot !== bootNow.trim()) return `${sayHost(host.name)} has crashed or lost its power`;
  return 'all its processes were killed, by an administrator or for lack of memory; the journal of the machine tells';
}

/** @returns undefined for a damaged file */
async function sayExitReason(host: Reader, machine: Machine, reason: string): Promise<string | undefined> {
  if (reason === 'logout') return `it ended with your last logout\n${await howToLinger(host, machine)}`;
  const less = 'give the guests less in lab.yaml: guests: { NAME: { memory: 384M } }';
  return new Map([
    ['shutdown', `${sayHost(host.name)} was shut down or rebooted`],
    ['stopped', 'somebody stopped it with systemctl or SIGTERM'],
    ['killed', 'somebody killed it, or shut it down from inside'],
    ['memory', `it was killed, and Linux had ended some of its processes for lack of memory\n${less}`],
  ]).get(reason);
}
