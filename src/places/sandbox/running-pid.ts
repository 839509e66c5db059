import { dirname } from 'node:path';
import { decodeText } from '../../model/change.ts';
import { FileReadError } from '../../model/errors.ts';
import type { HostReader } from '../../model/host.ts';

/** Reads a file under /proc. Returns an empty string if the process exits before or during the read. */
export async function readProcFile(local: HostReader, path: string): Promise<string> {
  try {
    return decodeText(await local.readFile(`/proc/${path}`)) ?? '';
  } catch (error) {
    if (error instanceof FileReadError) return '';
    throw error;
  }
}

/**
 * Reads the PID file of a sandbox host or power switch. To guard against PID reuse, the process must have the PID
 * file's directory in its arguments.
 * @returns undefined if the process has exited
 */
export async function readRunningPid(local: HostReader, paths: { readonly pid: string }): Promise<number | undefined> {
  const pid = Number(decodeText(await local.readFile(paths.pid)));
  if (!Number.isInteger(pid) || pid <= 0) return undefined;
  const cmdline = await readProcFile(local, `${pid}/cmdline`);
  return cmdline.includes(`${dirname(paths.pid)}/`) ? pid : undefined;
}
