import type { HostPool } from '../model/host.ts';

/** Runs `work`, then closes the connections. At the deadline they are closed early, which fails any reads. */
export async function runThenCloseHosts<T>(
  hosts: HostPool,
  deadline: AbortSignal | undefined,
  work: () => Promise<T>,
): Promise<T> {
  let closing: Promise<void> | undefined;
  const end = () => {
    hosts.kill();
    closing = hosts.close();
  };
  deadline?.addEventListener('abort', end);
  try {
    return await work();
  } finally {
    deadline?.removeEventListener('abort', end);
    await (closing ?? hosts.close());
  }
}
