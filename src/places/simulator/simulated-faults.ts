import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The faults to inject into the simulated machines, as written to DIR/trouble.json (see CONTRIBUTING.md). */
export interface SimulatedFaults {
  /** What happens when a guest is started. `no-memory`: Xen cannot create the domain. */
  readonly guests?: Readonly<Record<string, 'never-boots' | 'no-network' | 'panics' | 'no-memory'>>;
  /**
   * The host's KVM can run a guest's BIOS but not its kernel (kvm_pvm). The host has KVM only if /dev/kvm exists.
   */
  readonly kvm?: 'bios-only';
  /** Free memory for guests, in MiB. xl and xend can free more by ballooning dom0. */
  readonly memory?: number;
  /** Xen was booted with dom0_mem, so dom0 has no memory to give up. */
  readonly fixedDom0?: true;
  /** Directories on dom0 that are mounted read-only, e.g. `/etc`. */
  readonly readOnly?: readonly string[];
  /** Other machines on the host's LAN: the MAC address for each IP address. They ignore pings. */
  readonly neighbours?: Readonly<Record<string, string>>;
  /** The latency of each batch of reads. */
  readonly answerMs?: number;
}

/**
 * Reads DIR/trouble.json, if it exists.
 * @throws SyntaxError if the file is not valid JSON
 */
export function readSimulatedFaults(directory: string): SimulatedFaults {
  const path = join(directory, 'trouble.json');
  return existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as SimulatedFaults) : {};
}
