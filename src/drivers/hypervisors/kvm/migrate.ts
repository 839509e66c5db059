import { getRemoteLibvirtUri } from '../../../config/lab.ts';
import { getTokenTimeoutMs } from '../../../config/token-timeout.ts';
import { command } from '../../../model/change.ts';
import { sh } from '../../../model/sh.ts';
import type { HypervisorDriver } from '../hypervisor-driver.ts';
import { libvirtClient } from '../libvirt/connection.ts';
import limitMigrationPauseScript from './limit-migration-pause.sh';

/** Copying a large guest's memory over a slow network takes minutes. */
const migrationTimeoutMs = 600_000;

/** Returns the `virsh migrate` command for a guest. The definition moves too, so only one host has it. */
export const kvmMigrateCommand: NonNullable<HypervisorDriver['migrate']> = (lab, { name }, to, accelerator) => {
  // `--unsafe` is needed because libvirt only recognises a few network filesystems as shared storage. Without
  // --migrateuri, libvirt connects to whatever hostname the destination reports for itself.
  const uri = to.address === undefined ? [] : ['--migrateuri', `tcp://${to.address}`];
  const options = ['--persistent', '--undefinesource', '--unsafe', ...uri];
  // Without KVM, QEMU misses some of a running guest's memory writes (one kernel panic in 30 migrations with 7.2).
  // Emulated guests are therefore paused for about a second while their memory is copied.
  const live = accelerator === 'kvm' ? ['--live'] : [];
  const argv = libvirtClient.virshArgv('migrate', ...options, ...live, name, getRemoteLibvirtUri(to));
  if (lab.cluster.stack === 'none') return command(argv, { timeoutMs: migrationTimeoutMs });
  // The cluster fences a guest that is unresponsive for token plus consensus, or 2.2 × token. Abort after one token
  // timeout, so that the guest has time to resume on the source host.
  const seconds = getTokenTimeoutMs(lab) / 1000;
  return command(sh(limitMigrationPauseScript, name, String(seconds), ...argv), {
    timeoutMs: migrationTimeoutMs,
    why: `migrate ${name} to ${to.name} with virsh migrate`,
    explain: ({ stderr }) =>
      stderr.includes('operation aborted')
        ? `the migration was aborted because ${name} was paused for ${seconds} s and risked being fenced; ` +
          'it is still running on the source host. Try again when the hosts are less busy'
        : undefined,
  });
};
