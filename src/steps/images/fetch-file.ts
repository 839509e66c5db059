import { type Change, command, file } from '../../model/change.ts';

const timeoutMs = 3_600_000;

/** A URL may hold credentials, which other users could read in argv, so curl(1) reads it from stdin. */
function planDownload(url: string, to: string): Change {
  // --config undoes these escapes within double quotes.
  const input = `url = "${url.replace(/["\\]/g, '\\$&')}"\n`;
  const options = ['--fail', '--location', '--silent', '--show-error', '--output', to, '--config', '-'];
  return command(['curl', ...options], { input, timeoutMs, why: `download ${url}` });
}

/**
 * Returns the changes that copy a file from a path or URL and verify its checksum.
 * @param sparseOptions - the cp(1) options that keep a file sparse on this host
 */
export function planFileFetch(
  { from, sha256 }: { from: string; sha256: string },
  to: string,
  sparseOptions: readonly string[],
): readonly Change[] {
  const checksumPath = `${to}.sha256`;
  return [
    /^[a-z]+:\/\//.test(from)
      ? planDownload(from, to)
      : command(['cp', ...sparseOptions, '--remove-destination', from, to], { timeoutMs }),
    file(checksumPath, 0o644, `${sha256}  ${to}\n`),
    // sha256sum(1) also fails if the file's only line is malformed.
    command(['sha256sum', '--check', checksumPath], {
      why: `verify that ${to} has SHA-256 checksum ${sha256}`,
    }),
    command(['rm', '-f', checksumPath]),
  ];
}
