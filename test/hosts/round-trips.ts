import { onTestFinished, vi } from 'vitest';
import { ShellHost } from '../../src/hosts/shell-host.ts';

/**
 * Begins to count round trips. A host asks for its channel once for each batch of reads, and once for each command.
 * @returns a function that tells the count for the host with a name
 */
export function countRoundTrips(): (name: string) => number {
  const channel = vi.spyOn(ShellHost.prototype, 'channel');
  onTestFinished(() => channel.mockRestore());
  return (name) => channel.mock.contexts.filter((host) => host instanceof ShellHost && host.name === name).length;
}
