import type { Argv } from '../../src/model/host.ts';

/** Commands that work on Debian but not on RHEL 5. The simulator and the wrappers must both reject them. */
export const rejectedCommands: readonly Argv[] = [
  ['timeout', '1', 'true'],
  ['systemctl', 'is-active', 'sshd'],
  ['rm', '-rf', '--one-file-system', '/nonexistent'],
  ['mv', '-Tn', '/nonexistent', '/nonexistent2'],
  ['cp', '--reflink=auto', '/nonexistent', '/nonexistent2'],
  ['sha256sum', '--check', '--strict', '/nonexistent'],
  ['env', 'A=1', 'mv', '-n', '/nonexistent', '/nonexistent2'],
  ['dd', 'if=/dev/null', 'status=none'],
  ['ip', '-j', 'address', 'show'],
  ['ip', 'link', 'show', 'type', 'bridge'],
  ['ssh', '-o', 'KexAlgorithms=curve25519-sha256', 'root@nonexistent.invalid', 'true'],
];
