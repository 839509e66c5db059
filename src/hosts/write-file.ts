import { CommandFailed, Refused } from '../model/errors.ts';
import type { Host, LargeContent } from '../model/host.ts';
import { sh } from '../model/sh.ts';
import writeScript from './write-file.sh';

/** The exit code of write-file.sh if another user could redirect the path. */
export const unsafePath = 46;

/** Writes a file on a host. @throws Refused if another user could redirect the path; CommandFailed */
export async function writeFile(
  host: Pick<Host, 'name' | 'run'>,
  path: string,
  bytes: Uint8Array | LargeContent,
  mode: number,
  midway?: () => void,
): Promise<void> {
  const argv = sh(writeScript, path, mode.toString(8), String(bytes.length));
  const content = 'stream' in bytes ? { stream: bytes.stream } : { input: bytes };
  const { code, stderr } = await host.run(argv, { ...content, midway, leavesNoProcess: true });
  if (code === unsafePath)
    throw new Refused(
      `on ${host.name}: ${path} was not written: ${stderr.trim()}`,
      'another user could redirect this path: ' +
        'make its directories writable for root alone (chown, chmod go-w), or choose another path',
    );
  if (code !== 0) throw new CommandFailed({ host: host.name, argv: ['write', path], code, stderr });
}
