// Runs first, both in lab and in its build. It is plain JavaScript so that older Node versions can load it.
import { execPath, exit, platform, stderr, versions } from 'node:process';

if (platform !== 'linux') {
  stderr.write(
    `lab requires Linux, but this system is ${platform}; to run lab in a Linux VM, see docs/guides/install.md\n`,
  );
  exit(2);
}

if (Number.parseInt(versions.node, 10) < 26) {
  stderr.write(
    `lab requires Node 26 or newer, but ${execPath} is version ${versions.node}; ` +
      'see https://nodejs.org/en/download\n',
  );
  exit(2);
}
