import { mkdtempSync, readFileSync, rmSync, statfsSync } from 'node:fs';
import { execFileSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import type { TestProject } from 'vitest/node';

const tmpfsPath = '/dev/shm';

/**
 * Returns whether /dev/shm is usable. Simulated worlds are thousands of short-lived small files, and on ext4
 * allocating their inodes takes longer than the test itself.
 */
function canUseTmpfs(): boolean {
  try {
    const { bavail, bsize } = statfsSync(tmpfsPath);
    // Tests execute scripts from there, but Docker mounts it noexec.
    const isNoexec = /^\S+ \/dev\/shm \S+ \S*noexec/m.test(readFileSync('/proc/mounts', 'utf8'));
    return bavail * bsize > 2 ** 28 && !isNoexec;
  } catch {
    return false;
  }
}

/**
 * Puts all of a run's temporary files in one directory and removes it afterwards, because Vitest kills its workers
 * before they can clean up. The name is short because socket paths are limited to 107 bytes.
 */
export default function scratch({ config }: TestProject): () => void {
  const directory = mkdtempSync(join(canUseTmpfs() ? tmpfsPath : tmpdir(), 'lab-'));
  // Tests compare file modes, and Debian 13 gives ordinary users umask 002.
  process.umask(0o022);
  // Set only for this project's workers, because real labs need more space and the certificates.
  config.env = {
    TMPDIR: directory,
    // Node reads them on each of its hundreds of starts, which makes startup 50% slower.
    NODE_EXTRA_CA_CERTS: '',
    // Tests invoke lab through PATH, as users do. Debian omits debugfs(8) from an ordinary user's PATH.
    PATH: `${resolve('.')}:${process.env.PATH}:/usr/sbin:/sbin`,
  };
  return () => {
    // An unprivileged user can only remove directories that they can enter.
    execFileSync('chmod', ['-R', 'u+rwX', directory]);
    rmSync(directory, { recursive: true, force: true });
  };
}
