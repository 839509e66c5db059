import type { FileTree } from '../file-tree.ts';

/** Created by rc.local, the last init script to run on RHEL 5 and 6. */
export const bootMarkerPath = '/var/lock/subsys/local';

const releaseFile = '/etc/redhat-release';

/** Whether a machine runs RHEL 5 or 6, and therefore uses init scripts, rpm and ifcfg files. */
export function isRedHat(tree: FileTree): boolean {
  return tree.has(releaseFile);
}

/** Returns 5 (cman 2.x) or 6 (cman 3.x), or undefined if the machine is not running RHEL. */
export function readRhelMajorVersion(tree: FileTree): number | undefined {
  const release = /release (\d+)/.exec(tree.readText(releaseFile) ?? '')?.[1];
  return release === undefined ? undefined : Number(release);
}

export const rhelReleases = {
  5: {
    text: 'Red Hat Enterprise Linux Server release 5.1 (Tikanga)\n',
    kernel: '2.6.18-53.el5xen',
    ssh: 'OpenSSH_4.3',
  },
  6: {
    text: 'Red Hat Enterprise Linux Server release 6.0 (Santiago)\n',
    kernel: '2.6.32-71.el6.x86_64',
    ssh: 'OpenSSH_5.3',
  },
} as const;

/** Returns the version strings that programs print on this machine's release. */
export function readRhelRelease(tree: FileTree): (typeof rhelReleases)[5 | 6] {
  return rhelReleases[readRhelMajorVersion(tree) === 6 ? 6 : 5];
}

export function writeReleaseFile(tree: FileTree, major: 5 | 6): void {
  tree.write(releaseFile, rhelReleases[major].text);
}

/** Reads the hostname from /etc/sysconfig/network, as rc.sysinit does. */
export function readRedHatHostname(tree: FileTree): string {
  return /^HOSTNAME="?([^"\s]+)/m.exec(tree.readText('/etc/sysconfig/network') ?? '')?.[1] ?? 'localhost.localdomain';
}
