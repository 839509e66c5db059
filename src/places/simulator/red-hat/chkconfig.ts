import { UsageError, fail, type ProgramHandler, succeed, type ProgramResult } from '../call.ts';
import type { FileTree } from '../file-tree.ts';
import { hasRpm } from './rpms.ts';

interface InitScript {
  readonly name: string;
  /** The package that ships this script. */
  readonly rpm: string;
  /** The start and kill priorities in its `# chkconfig:` line. */
  readonly start: number;
  readonly kill: number;
  /** Set if only this release has the script. */
  readonly major?: 5;
  /** The releases in which installing the package enables the service. */
  readonly enabledIn: readonly (5 | 6)[];
}

/** The simulated init scripts. */
export const initScripts: readonly InitScript[] = [
  { name: 'network', rpm: 'initscripts', start: 10, kill: 90, enabledIn: [5, 6] },
  { name: 'cman', rpm: 'cman', start: 21, kill: 79, enabledIn: [5] },
  // cman 3 starts qdiskd itself (cman/init.d/cman.in).
  { name: 'qdiskd', rpm: 'cman', start: 22, kill: 78, enabledIn: [5], major: 5 },
  { name: 'NetworkManager', rpm: 'NetworkManager', start: 23, kill: 84, enabledIn: [6] },
  { name: 'clvmd', rpm: 'lvm2-cluster', start: 24, kill: 76, enabledIn: [5] },
  { name: 'gfs2', rpm: 'gfs2-utils', start: 26, kill: 74, enabledIn: [5] },
  { name: 'sshd', rpm: 'openssh-server', start: 55, kill: 25, enabledIn: [5, 6] },
  { name: 'xend', rpm: 'xen', start: 98, kill: 1, enabledIn: [5] },
  { name: 'rgmanager', rpm: 'rgmanager', start: 99, kill: 1, enabledIn: [5] },
];

const runlevels = [0, 1, 2, 3, 4, 5, 6];
const scriptPath = (name: string) => `/etc/rc.d/init.d/${name}`;
const formatPriority = (priority: number) => String(priority).padStart(2, '0');

/** Writes the installed packages' init scripts and their symlinks in /etc/rc.d. */
export function installInitScripts(tree: FileTree, major: 5 | 6): void {
  tree.makeDirectory('/etc/rc.d/init.d');
  for (const level of runlevels) tree.makeDirectory(`/etc/rc.d/rc${level}.d`);
  tree.link('/etc/init.d', 'rc.d/init.d');
  for (const level of runlevels) tree.link(`/etc/rc${level}.d`, `rc.d/rc${level}.d`);
  for (const { name, rpm, start, kill, enabledIn, major: onlyMajor } of initScripts) {
    if (onlyMajor !== undefined && onlyMajor !== major) continue;
    if (!hasRpm(tree, rpm) || tree.has(scriptPath(name))) continue;
    // eslint-disable-next-line lab/no-program-in-string -- a header for chkconfig to parse; it is never executed
    const header = `#!/bin/bash\n# chkconfig: - ${formatPriority(start)} ${formatPriority(kill)}\n`;
    tree.write(scriptPath(name), header, 0o755);
    setLinks(tree, name, enabledIn.includes(major));
  }
}

function listEnabledRunlevels(tree: FileTree, name: string): readonly number[] {
  return runlevels.filter((level) => tree.list(`/etc/rc.d/rc${level}.d`)?.some((link) => isStartLink(link, name)));
}

const isStartLink = (link: string, name: string) => /^S\d\d/.test(link) && link.slice(3) === name;

/** Whether init starts a service at boot (runlevel 3). */
export function isServiceEnabled(tree: FileTree, name: string): boolean {
  return listEnabledRunlevels(tree, name).includes(3);
}

/** Lists the services that init starts at boot, in order. */
export function listBootServices(tree: FileTree): readonly string[] {
  const links = tree.list('/etc/rc.d/rc3.d') ?? [];
  return links
    .filter((link) => /^S\d\d/.test(link) && tree.has(`/etc/rc.d/rc3.d/${link}`))
    .map((link) => link.slice(3));
}

/** Turns a service on or off in runlevels 2 to 5. */
function setLinks(tree: FileTree, name: string, on: boolean): void {
  const [, start = '', kill = ''] =
    /^# chkconfig: \S+ (\d\d) (\d\d)$/m.exec(tree.readText(scriptPath(name)) ?? '') ?? [];
  for (const level of runlevels) {
    const directory = `/etc/rc.d/rc${level}.d`;
    for (const link of tree.list(directory) ?? [])
      if (/^[SK]\d\d/.test(link) && link.slice(3) === name) tree.remove(`${directory}/${link}`);
    const shouldStart = on && level >= 2 && level <= 5;
    tree.link(`${directory}/${shouldStart ? `S${start}` : `K${kill}`}${name}`, `../init.d/${name}`);
  }
}

function formatListRow(tree: FileTree, name: string): string {
  const on = listEnabledRunlevels(tree, name);
  const columns = runlevels.map((level) => `${level}:${on.includes(level) ? 'on' : 'off'}`).join('\t');
  return `${name.padEnd(15)}\t${columns}\n`;
}

/** Runs chkconfig(8) `--list NAME`, `NAME on` or `NAME off` on a machine, or on a disk mounted on dom0. */
export function runChkconfig(tree: FileTree, [first = '', second = '']: readonly string[]): ProgramResult {
  const name = first === '--list' ? second : first;
  if (!tree.has(scriptPath(name)))
    return fail(1, `error reading information on service ${name}: No such file or directory`);
  if (first === '--list') return succeed(formatListRow(tree, name));
  if (second !== 'on' && second !== 'off') throw new UsageError('only --list NAME, NAME on and NAME off are simulated');
  setLinks(tree, name, second === 'on');
  return succeed();
}

export const chkconfig: ProgramHandler = ({ machine: { tree }, args }) => runChkconfig(tree, args);
