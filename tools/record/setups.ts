import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { applyPatch, parsePatch } from 'diff';
import type { LabFiles } from '../../test/real/containers/configurations.ts';
import type { Misconfiguration } from './misconfigurations.ts';

/*
 * setups/ holds ten correct clusters based on tutorials. Each patch introduces a misconfiguration, and its header
 * describes the impact. Their author had not read lab's code. Two misconfigurations have no history:
 * - lab finds `fence-location` before any fault.
 * - lab misses `local-datadir`, because only a client can see lost data.
 */

const setupsDirectory = 'tools/record/setups';

export const setups = readdirSync(setupsDirectory);

/** Reads the files of an unpatched setup. If it consists only of patches, they apply to the example of that name. */
export function readSetupFiles(setup: string, directory = setupsDirectory): LabFiles {
  const path = existsSync(`${directory}/${setup}/lab.yaml`) ? `${directory}/${setup}` : `examples/${setup}`;
  const names = readdirSync(path).filter((name) => !name.endsWith('.patch') && name !== 'lab-report');
  // The recorder names each lab itself.
  const read = (name: string) => readFileSync(`${path}/${name}`, 'utf8').replace(/^name: .*\n/, '');
  return Object.fromEntries(names.map((name) => [name, read(name)]));
}

export function readPatchedSetup(setup: string, patchName: string, directory = setupsDirectory): LabFiles {
  const files = { ...readSetupFiles(setup, directory) };
  for (const patch of parsePatch(readFileSync(`${directory}/${setup}/${patchName}.patch`, 'utf8'))) {
    const { newFileName: name = '' } = patch;
    const text = applyPatch(files[name] ?? '', patch);
    if (text === false) throw new Error(`${patchName}.patch does not apply to ${name}`);
    files[name] = text;
  }
  return files;
}

/** Each row holds a misconfiguration, its setup, the scenario that reveals it, and part of the expected message. */
const rows = [
  ['leftover-ban', 'apache', 'standby', /may not run on pcmk-2.*fix remove the constraint cli-ban\S+ \(verified/],
  ['apache-module', 'apache', 'standby', /pcmk-2 lacks \S+headers.load/],
  ['no-monitor', 'nginx', 'crash', /the cluster did not detect the fault/],
  ['run-directory', 'nginx', 'failback', /start failed: not installed/],
  ['conninfo-node', 'paf', 'standby', /is not connected to primary/],
  ['standby-hba', 'paf', 'standby', /is not connected to primary/],
  ['nofailover', 'patroni', 'stop-cluster', /I am not allowed to promote/],
  ['patroni-paused', 'patroni', 'stop-cluster', /has no leader/],
  ['mysql-uid', 'mariadb', 'standby', /not writable by mysql.*differs from .*\/etc\/passwd/],
  ['rename-config', 'sentinel', 'stop-cluster', /has no leader/],
  ['masterauth', 'sentinel', 'stop-cluster', /the replica has no link to its master/],
  ['nopreempt', 'keepalived-haproxy', 'unit-stops', /haproxy is unreachable/],
  ['nonlocal-bind', 'keepalived-haproxy', 'power', /cannot bind socket/],
  ['no-colocation', 'haproxy', 'move', /cannot bind socket/],
  ['zone-missing', 'bind', 'standby', /the read client keeps failing/],
  ['stop-timeout', 'bind', 'standby', /stop failed: Timed Out after 5s/],
  ['script-user', 'keepalived-nginx', 'unit-stops', /Unable to set default user keepalived_script/],
  ['backup-address', 'keepalived-nginx', 'stop-cluster', /has no leader/],
] as const;

export const setupMisconfigurations = rows.map(([name, setup, only, pattern]): Misconfiguration => ({
  name,
  only,
  wrong: readPatchedSetup(setup, name),
  message: [new RegExp(`^failed ${only}: .*${pattern.source}`)],
}));
