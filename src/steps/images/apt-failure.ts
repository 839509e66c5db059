import { simulationHint } from '../../model/errors.ts';
import { advise, type Hint } from '../../model/hint.ts';

/**
 * Returns a hint for a failure of apt-get(8) during an image build, or undefined if the cause is not recognised.
 * The messages are those of apt 2.6, except that `Missing key` and `Expired on` come from apt 3's verifier, sqv(1).
 * @param suite - the Debian release being installed
 */
export function explainAptFailure(output: string, suite: string): Hint | undefined {
  const unavailable = output.matchAll(/Unable to locate package (\S+)|Package '(\S+)' has no installation candidate/g);
  const names = [...unavailable].map(([, unknown, virtual]) => unknown ?? virtual).join(', ');
  if (names !== '') return `package not found in Debian ${suite}: ${names}; check setup.packages in lab.yaml`;
  // In order: a network failure also makes apt call the repository unsigned.
  const hints: readonly (readonly [RegExp, Hint])[] = [
    [
      /NO_PUBKEY|EXPKEYSIG|Missing key|Expired on/,
      `the key that signs Debian ${suite} is missing or has expired; update the debian-archive-keyring package on ` +
        'the machine that builds the image, and check "mirror" in lab.yaml',
    ],
    [
      /Failed to fetch/,
      advise(
        'if your network requires a proxy or a package mirror, ',
        'set "proxy" (http://HOST:PORT) or "mirror" (a URL) in lab.yaml\n',
        simulationHint,
      ),
    ],
    [
      /does not have a Release file|no longer has a Release file/,
      `the mirror does not have Debian ${suite}; check "mirror" in lab.yaml. If Debian has retired this release, ` +
        'set "mirror" to http://archive.debian.org/debian, or choose a newer release with image.install.debian',
    ],
    [
      /Release file for \S+ is (expired|not valid yet)/,
      'either the clock of the machine that builds the image is wrong, or the mirror is out of date; ' +
        'correct the clock, or set another "mirror" in lab.yaml',
    ],
    [/is not signed/, 'the mirror is not signed by Debian; set "mirror" in lab.yaml to a copy of the Debian archive'],
    [
      /Unable to correct problems|Unable to satisfy dependencies/,
      `some packages cannot be installed together in Debian ${suite}; check setup.packages in lab.yaml`,
    ],
  ];
  return hints.find(([pattern]) => pattern.test(output))?.[1];
}
