import { textOf } from '../model/change.ts';
import type { FileReader } from '../model/host.ts';

/** Exists only after a service of Xen has mounted /proc/xen. In a dom0, it contains `control_d`. */
export const capabilitiesFile = '/proc/xen/capabilities';

/** The features that Xen offers to this kernel, in hexadecimal. The kernel itself makes this file. */
export const featuresFile = '/sys/hypervisor/properties/features';

/** XENFEAT_dom0 in xen/interface/features.h. The Xen of Red Hat 5 does not have it. */
const dom0Feature = 1 << 11;

/** `without services`: the machine is a dom0, but the services of Xen have not started. */
export type Dom0State = 'ready' | 'without services' | 'no dom0';

/** Tells from the texts of the two files whether a machine is a Xen dom0. Undefined stands for a missing file. */
export function dom0StateIn(capabilities: string | undefined, features = ''): Dom0State {
  if (capabilities?.includes('control_d')) return 'ready';
  return Number.parseInt(features.trim().slice(-8), 16) & dom0Feature ? 'without services' : 'no dom0';
}

export async function dom0StateOf(host: Pick<FileReader, 'readFile'>): Promise<Dom0State> {
  const [capabilities, features] = await Promise.all([host.readFile(capabilitiesFile), host.readFile(featuresFile)]);
  return dom0StateIn(textOf(capabilities), textOf(features));
}
