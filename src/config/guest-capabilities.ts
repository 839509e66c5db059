/**
 * What a hypervisor's guests can do. Each hypervisor driver declares its own, and other code asks for the one that it
 * depends on, never for the kind of guest.
 */
export interface GuestCapabilities {
  /** What messages call one guest. */
  readonly noun: string;
  /** Whether each guest has a kernel, and so a page cache, an ARP table, a console and kernel limits of its own. */
  readonly hasOwnKernel: boolean;
  /** Whether guests have block devices. If not, their files and the shared directory are directories on the host. */
  readonly hasDisks: boolean;
  /** Whether a healthy guest may take seconds to respond, as an emulated one does, so that timeouts must be long. */
  readonly mayStall: boolean;
}

export const vmCapabilities: GuestCapabilities = { noun: 'VM', hasOwnKernel: true, hasDisks: true, mayStall: true };
