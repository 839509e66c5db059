import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { boxPaths } from '../../../src/sandbox/box/paths.ts';
import { thisMachine } from '../../../src/sandbox/machines.ts';
import { proxyIntoBox } from '../../../src/sandbox/box/reach.ts';
import { dom0Address, dom0Key } from '../../../src/sandbox/dom0/image.ts';
import { directory, environment, name } from '../lab.ts';

/** The environment in which ssh reaches this dom0 as `dom0`, like a Xen host of the user. */
export function withDom0(): NodeJS.ProcessEnv {
  const box = boxPaths(name, thisMachine(environment));
  const key = join(box.changes, dom0Key);
  const [config, knownHosts] = [join(directory, 'ssh_config'), join(directory, 'known_hosts')];
  writeFileSync(knownHosts, `dom0 ${readFileSync(`${key}.pub`, 'utf8')}`);
  writeFileSync(
    config,
    'Host dom0\n' +
      `HostName ${dom0Address}\n` +
      'HostKeyAlias dom0\n' +
      `IdentityFile ${key}\n` +
      `UserKnownHostsFile ${knownHosts}\n` +
      `ProxyCommand ${proxyIntoBox(box)}\n`,
  );
  mkdirSync(join(directory, 'bin'), { recursive: true });
  writeFileSync(join(directory, 'bin/ssh'), `#!/bin/sh\nexec /usr/bin/ssh -F ${config} "$@"\n`, { mode: 0o755 });
  return { PATH: `${join(directory, 'bin')}:${process.env.PATH}` };
}
