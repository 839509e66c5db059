import {
  type LabError,
  GuestHostKeyError,
  HostKeyMismatchError,
  SessionLimitError,
  UnreachableError,
} from '../model/errors.ts';
import { quoteShellWord } from '../model/quote.ts';
import { legacyServerSettings } from '../util/legacy-ssh.ts';
import { type Hint, advise, verbatim } from '../model/hint.ts';

/** ssh's error messages for legacy servers, each with the ~/.ssh/config lines that fix it. */
const legacyServerFixes: readonly (readonly [RegExp, ...string[]])[] = [
  [
    /no matching (key exchange method|host key type) found.*/,
    ...Object.entries(legacyServerSettings).map((setting) => setting.join(' ')),
  ],
  [/no matching cipher found.*/, 'Ciphers +aes128-cbc,aes256-cbc'],
  [/no matching MAC found.*/, 'MACs +hmac-sha1,hmac-sha1-96,hmac-md5'],
  [/Bad server host key: Invalid key length/, 'RequiredRSASize 1024'],
];

/**
 * Converts ssh(1)'s stderr into an error with a hint. Except for a guest, a changed host key is not an UnreachableError
 * because it must not be retried: only the user can tell whether the host was reinstalled or the connection is being
 * intercepted.
 * @param login - the ssh arguments for connecting manually; if empty, hints that need them are omitted
 */
export function createSshError(host: string, stderr: string, exitCode: number | undefined, login = ''): LabError {
  // Remote programs can also write to stderr, and users paste hints into a shell, so quote anything taken from it.
  if (/REMOTE HOST IDENTIFICATION HAS CHANGED|Host key for .* has changed/.test(stderr)) {
    const [, knownHosts] = /Offending .*key in (\S+)/.exec(stderr) ?? [];
    // On a host, lab keeps a known_hosts file for the guests in the lab's directory.
    if (knownHosts?.startsWith('/var/lib/cluster-lab/')) return new GuestHostKeyError(host);
    const [, fingerprint] = /(SHA256:\S+?)\.?\s/.exec(stderr) ?? [];
    const [, name = host] = /Host key for (\S+) has changed/.exec(stderr) ?? [];
    return new HostKeyMismatchError(
      `the SSH host key for ${host} has changed${fingerprint ? ` to ${fingerprint}` : ''}; ` +
        `refusing to connect${knownHosts ? ` (the old key is in ${knownHosts})` : ''}`,
      advise(
        `someone may be intercepting the connection; if the key changed because you reinstalled ${host}, run: `,
        verbatim(`ssh-keygen -R ${quoteShellWord(name)}`),
        login ? advise('; then, to accept the new key, run: ', verbatim(`ssh ${login}`)) : '',
      ),
    );
  }
  const unreachable = (why: string, hint: Hint) => new UnreachableError(host, why, login ? hint : undefined);
  const unknownName = /No \S+ host key is known for (\S+) and you have requested strict checking/.exec(stderr)?.[1];
  if (unknownName !== undefined) {
    const hint = advise('to verify and accept the host key, run: ', verbatim(`ssh ${login}`));
    return unreachable(`the SSH host key for ${unknownName} is not in known_hosts`, hint);
  }
  for (const [pattern, ...settings] of legacyServerFixes) {
    const [mismatch] = pattern.exec(stderr) ?? [];
    if (mismatch === undefined) continue;
    // Extract the hostname from `login`: `-p 2222 ada@server` → `server`.
    const lines = [`  Host ${login.replace(/^.*[ @]/, '')}`, ...settings.map((line) => `    ${line}`)];
    return unreachable(
      mismatch,
      `to connect to a legacy SSH server, add this at the top of ~/.ssh/config:\n${lines.join('\n')}`,
    );
  }
  if (stderr.includes('Session open refused by peer')) return new SessionLimitError(host);
  const lines = stderr.split(/[\r\n]+/).filter(Boolean);
  const message = [...new Set(lines)].slice(-3).join('; ') || `ssh failed with exit code ${exitCode ?? 'unknown'}`;
  // ssh itself exits with 255. Any other code means that the host closed the session, as cloud images do for root.
  const hint =
    exitCode === 255
      ? advise(
          'to test the connection, run: ',
          verbatim(`ssh ${login} true`),
          '; if ssh prompts for input, run lab in an interactive terminal',
        )
      : advise(
          'to test the login, run: ',
          verbatim(`ssh ${login}`),
          '; if root login is disabled, run lab with sudo on the host itself',
        );
  return unreachable(message, hint);
}
