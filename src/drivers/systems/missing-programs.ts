import type { RequiredProgram } from './system-driver.ts';
import type { Hint } from '../../model/hint.ts';

/** The programs that lab itself needs in every guest. adapt-image.pl lists the systemd manager as `systemd(1)`. */
const basePrograms: readonly RequiredProgram[] = [
  { name: 'systemd', files: ['systemd(1)', 'systemctl'], packages: ['systemd', 'systemd', 'systemd'] },
  { name: 'sshd', packages: ['openssh-server', 'openssh-server', 'openssh-server'] },
  { name: 'ip', packages: ['iproute2', 'iproute', 'iproute2'] },
  { name: 'sh', packages: ['dash', 'bash', 'bash'] },
  { name: 'coreutils', files: ['stat', 'sha256sum'], packages: ['coreutils', 'coreutils', 'coreutils'] },
  { name: 'setsid', packages: ['util-linux', 'util-linux', 'util-linux'] },
];

/** In the order of `RequiredProgram.packages`. `ids` matches ID or ID_LIKE in os-release(5). */
const distroFamilies = [
  {
    name: 'Debian',
    ids: /debian|ubuntu/,
    manager: 'apt-get',
    install: 'apt-get update && apt-get install --yes --no-install-recommends',
  },
  {
    name: 'Red Hat',
    ids: /rhel|centos|fedora/,
    manager: 'dnf',
    install: "dnf install --assumeyes --enablerepo='highavailability*'",
  },
  { name: 'SUSE', ids: /suse|sles/, manager: 'zypper', install: 'zypper --non-interactive install' },
];

/** The programs missing from an image, with a hint on how to add them. */
export interface MissingImagePrograms {
  readonly names: readonly string[];
  readonly hint: Hint;
}

/**
 * Finds the required programs that are missing from an OCI image. Returns undefined if there are none.
 * @param contents - the listing written by adapt-image.pl
 * @param packages - `setup.packages`; if there are any, the image also needs its package manager
 */
export function findMissingImagePrograms(
  contents: string,
  needed: readonly RequiredProgram[],
  packages: readonly string[],
): MissingImagePrograms | undefined {
  const [ids = '', ...present] = contents.split('\n');
  const missing = [...basePrograms, ...needed].filter(
    ({ name, files = [name] }) => !files.every((candidate) => present.includes(candidate)),
  );
  const family = distroFamilies.find((candidate) => candidate.ids.test(ids));
  const isManagerMissing = packages.length > 0 && !(family && present.includes(family.manager));
  if (missing.length === 0 && !isManagerMissing) return undefined;
  const formatRunLine = (candidate: (typeof distroFamilies)[number]) => {
    const names = missing.map((program) => program.packages[distroFamilies.indexOf(candidate)]);
    return `RUN ${candidate.install} ${[...new Set([...names, ...(isManagerMissing ? packages : [])])].join(' ')}`;
  };
  const lines = family
    ? [formatRunLine(family)]
    : distroFamilies.map((candidate) => `${formatRunLine(candidate)}  # ${candidate.name}`);
  const instruction = isManagerMissing ? 'remove setup.packages from lab.yaml, then add' : 'add';
  return {
    names: [...new Set(missing.map(({ name }) => name)), ...(isManagerMissing ? ['a package manager'] : [])],
    hint: [`${instruction} this line to the Containerfile and rebuild the image:`, ...lines].join('\n    '),
  };
}
