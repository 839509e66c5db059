import { getopt, type ProgramHandler } from '../call.ts';
import type { FileTree } from '../file-tree.ts';

/** Lists the installed packages, one per line. The real file is a Berkeley DB. */
const databasePath = '/var/lib/rpm/Packages';

/** The package that provides each program. Unlisted ones are always installed (coreutils, initscripts, bash). */
export const rhel5RpmByProgram: Readonly<Record<string, string>> = {
  ccs_config_validate: 'cman',
  ccs_tool: 'cman',
  cman_tool: 'cman',
  fence_node: 'cman',
  fence_xvm: 'cman',
  fence_xvmd: 'cman',
  getfattr: 'attr',
  gfs2_jadd: 'gfs2-utils',
  group_tool: 'cman',
  ip: 'iproute',
  killall: 'psmisc',
  blkid: 'e2fsprogs',
  cmp: 'diffutils',
  curl: 'curl',
  'mkfs.gfs2': 'gfs2-utils',
  mkqdisk: 'cman',
  ping: 'iputils',
  setfattr: 'attr',
  sfdisk: 'util-linux',
  ss: 'iproute',
  'ssh-keygen': 'openssh',
  'ssh-keyscan': 'openssh-clients',
  'virt-install': 'python-virtinst',
  xm: 'xen',
};

/** RHEL 6 moved some programs to different packages. */
export const rhel6RpmByProgram: Readonly<Record<string, string>> = {
  ...rhel5RpmByProgram,
  fence_xvm: 'fence-virt',
  blkid: 'util-linux-ng',
  sfdisk: 'util-linux-ng',
};

/** Only cman's version matters. All other packages share a dummy version. */
const cmanVersion = { 5: '2.0.98-1.el5', 6: '3.0.12-23.el6' } as const;

function readInstalledRpms(tree: FileTree): ReadonlyMap<string, string> {
  const lines = tree.readText(databasePath)?.split('\n').filter(Boolean) ?? [];
  return new Map(lines.map((line) => line.split(' ') as [string, string]));
}

export function hasRpm(tree: FileTree, name: string): boolean {
  return readInstalledRpms(tree).has(name);
}

/** Returns a version such as `2.0.98-1.el5`, or undefined if the package is not installed. */
export function readRpmVersion(tree: FileTree, name: string): string | undefined {
  return readInstalledRpms(tree).get(name);
}

/** Records packages as installed. `cman` is the cman package's version. */
export function installRpms(
  tree: FileTree,
  names: readonly string[],
  major: 5 | 6,
  cman: string = cmanVersion[major],
): void {
  const all = new Map([
    ...readInstalledRpms(tree),
    ...names.map((name) => [name, name === 'cman' ? cman : '1.0-1'] as const),
  ]);
  tree.write(databasePath, [...all].map(([name, version]) => `${name} ${version}\n`).join(''));
}

/** rpm(8) -q NAME…: exits with the number of packages that are not installed. */
export const rpm: ProgramHandler = ({ machine: { tree }, args }) => {
  const names = getopt(args, ['-q']).operands;
  const versions = readInstalledRpms(tree);
  const lines = names.map((name) =>
    versions.has(name) ? `${name}-${versions.get(name)}\n` : `package ${name} is not installed\n`,
  );
  return { code: names.filter((name) => !versions.has(name)).length, stdout: lines.join('') };
};
