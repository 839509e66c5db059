import type { CommandResult, HostReader } from '../model/host.ts';

/** Reads up to `length` bytes of a file or device on a host. If od(1) fails, `code` and `stderr` say why. */
export async function readFileBytes(
  host: HostReader,
  path: string,
  offset: number,
  length: number,
): Promise<CommandResult & { readonly bytes: Buffer }> {
  const result = await host.read(['od', '-A', 'n', '-v', '-t', 'x1', '-j', String(offset), '-N', String(length), path]);
  return { ...result, bytes: parseOdHexDump(result.stdout) };
}

/** Parses the output of `od -A n -v -t x1`. */
export const parseOdHexDump = (stdout: string): Buffer => Buffer.from(stdout.replaceAll(/\s/g, ''), 'hex');
