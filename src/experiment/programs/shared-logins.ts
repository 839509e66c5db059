import { randomBytes } from 'node:crypto';
import type { Lab } from '../../config/lab.ts';
import { startProgram } from '../../hosts/programs.ts';
import { controlSocketPath } from '../../hosts/ssh.ts';

/* SSH multiplexing for the user's programs. A login takes more CPU time than most commands, or seconds if emulated. */

/**
 * How many requests may use the clients' shared connections at once. sshd allows ten sessions on each (MaxSessions in
 * sshd_config(5)), and a killed request's session lasts until its remote command ends. Beyond that, ssh prints an
 * error and logs in again.
 */
export const maxMultiplexedRequests = 6;

/**
 * Returns the ssh_config(5) settings for a new set of shared connections, or none if ssh cannot share them. A
 * connection to a fenced guest times out within 15 s.
 * @param idleSeconds - how long an unused connection stays open
 */
async function listMultiplexingSettings(idleSeconds: number): Promise<readonly string[]> {
  // ssh may not be installed, in which case tests can still use `lab ssh`.
  const { stderr } = await startProgram(['ssh', '-V'], { buffer: true });
  // Before OpenSSH 8.5, the control master holds stderr open, so `$(ssh molly ls 2>&1)` would block until it exits.
  if (/^OpenSSH_([1-7]\.|8\.[0-4])/.test(stderr)) return [];
  const path = `ControlPath="${controlSocketPath(`${randomBytes(4).toString('hex')}-%C`)}"`;
  const keepalive = ['ServerAliveInterval=5', 'ServerAliveCountMax=2'];
  return [path, 'ControlMaster=auto', `ControlPersist=${idleSeconds}`, ...keepalive];
}

/**
 * Returns ssh(1) options that make a test share one connection per guest. Each test has its own connections because
 * the guests are reset between tests.
 */
export const buildSshMultiplexingArgs = async (): Promise<readonly string[]> =>
  (await listMultiplexingSettings(10)).flatMap((setting) => ['-o', setting]);

/**
 * Returns the ssh_config(5) section that makes the clients share a connection to each guest outside the cluster. A
 * node gets a new one for each request, since a stale connection would prolong the node's outage. The connections
 * close before a restore has finished.
 */
export async function renderClientMultiplexing({ guests }: Lab): Promise<string> {
  const names = guests.flatMap(({ name, cluster }) => (cluster ? [] : name));
  if (names.length === 0) return '';
  const settings = await listMultiplexingSettings(2);
  return [`Host ${names.join(' ')}`, ...settings.map((setting) => `  ${setting}`), ''].join('\n');
}
