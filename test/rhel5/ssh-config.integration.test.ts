import { readFileSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { renderSshConfig } from '../../src/api/ssh-config.ts';
import { buildGuestSshArgs } from '../../src/drivers/guest-login.ts';
import { assertAllowedOnRhel5 } from '../../src/places/simulator/red-hat/assert-allowed.ts';
import { createTempDirectory } from '../cli/process.ts';
import { sshdPath } from '../hosts/sshd.ts';
import { getCookbookLab } from '../simulator/red-hat/world.ts';

/** The algorithms that OpenSSH 4.3 offers, as far as a current sshd has them. */
const oldAlgorithms = [
  'KexAlgorithms diffie-hellman-group-exchange-sha1,diffie-hellman-group14-sha1,diffie-hellman-group1-sha1',
  'HostKeyAlgorithms ssh-rsa',
  'Ciphers aes128-cbc,3des-cbc,aes128-ctr',
  'MACs hmac-md5,hmac-sha1',
];

test('the file from lab ssh-config logs in to a guest that offers only the algorithms of OpenSSH 4.3', async () => {
  const directory = createTempDirectory();
  const at = (name: string) => join(directory, name);
  for (const name of ['host', 'key']) await execa('ssh-keygen', ['-q', '-t', 'rsa', '-N', '', '-f', at(name)]);
  writeFileSync(at('known_hosts'), `10.20.0.11 ${readFileSync(at('host.pub'), 'utf8')}`);
  const files = [`HostKey ${at('host')}`, `AuthorizedKeysFile ${at('key.pub')}`, 'StrictModes no', 'UsePAM no'];
  writeFileSync(at('sshd_config'), [...oldAlgorithms, ...files].join('\n'));
  const paths = { key: at('key'), knownHosts: at('known_hosts') };
  writeFileSync(at('config'), renderSshConfig(getCookbookLab(), paths, `${sshdPath} -i -f ${at('sshd_config')}`));

  const { stdout } = await execa('ssh', ['-F', at('config'), '-l', userInfo().username, 'molly', 'echo hello']);

  expect(stdout).toBe('hello');
  // A current sshd always asks for a SHA-2 signature, so the login does not show this.
  expect((await execa('ssh', ['-G', '-F', at('config'), 'molly'])).stdout).toMatch(/^pubkeyaccepted.*,ssh-rsa$/m);
});

test('dom0’s own ssh is not given those settings, which it would reject', () => {
  expect(() => assertAllowedOnRhel5('ssh', [...buildGuestSshArgs(getCookbookLab()), 'root@molly'])).not.toThrow();
});
