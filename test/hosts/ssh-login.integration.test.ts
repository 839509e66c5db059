import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join, resolve } from 'node:path';
import { spawn as spawnOnTerminal } from '@lydell/node-pty';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { localChannel } from '../../src/hosts/channel.ts';
import { HostConnectionPool } from '../../src/hosts/connection-pool.ts';
import { openSshChannel, createGuestChannel } from '../../src/hosts/ssh.ts';
import type { LabError } from '../../src/model/errors.ts';

/* Tests login methods against a real sshd with a user's SSH config. LAB_SSHD overrides the path to sshd. */

const sshd = process.env.LAB_SSHD ?? '/usr/sbin/sshd';
const isRoot = userInfo().uid === 0;
const reportSkipped = (subject: string, reason: string) =>
  void process.stdout.write(`skipped: ${subject}, because ${reason}\n`);
if (!isRoot) reportSkipped('logins with a password or a one-time code', 'overriding the PAM rules requires root');

describe('a real sshd', () => {
  const directory = mkdtempSync(join(tmpdir(), 'lab-login-'));
  const tempPath = (name: string) => join(directory, name);
  const destination = `${userInfo().username}@ayanami`;
  const url = `qemu+ssh://${destination}/system`;
  const countLogins = () => readFileSync(tempPath('log'), 'utf8').split('Accepted ').length - 1;

  beforeAll(async () => {
    vi.stubEnv('TMPDIR', directory); // Holds the control sockets.
    vi.stubEnv('PATH', `${directory}:${process.env.PATH}`);
    const keygen = (name: string, type = 'ed25519', passphrase = '') =>
      execa('ssh-keygen', ['-q', '-t', type, '-N', passphrase, '-f', tempPath(name)]);
    await Promise.all([keygen('host'), keygen('login'), keygen('locked', 'ed25519', 'sesame'), keygen('old', 'rsa')]);
    await execa('ssh-keygen', ['-q', '-t', 'rsa', '-b', '1024', '-N', '', '-f', tempPath('short')]);
    const knownHosts = ['host', 'old', 'short'].map(
      (name) => `ayanami,rei ${readFileSync(tempPath(`${name}.pub`), 'utf8')}`,
    );
    writeFileSync(tempPath('known'), knownHosts.join(''));
    writeFileSync(tempPath('ssh'), `#!/bin/sh\nPATH=\${PATH#*:} exec ssh -F ${tempPath('config')} "$@"\n`, {
      mode: 0o755,
    });
    writeFileSync(tempPath('log'), '');
    // PAM asks for a code, and accepts 123456. Its rules are in a file that only this sshd sees.
    writeFileSync(tempPath('code'), `#!/bin/sh\n[ "$(tr -d '\\0')" = 123456 ]\n`, { mode: 0o755 });
    writeFileSync(tempPath('words'), 'Your code is on your phone.\n');
    const rules = [
      `auth optional pam_echo.so file=${tempPath('words')}`,
      `auth required pam_exec.so expose_authtok ${tempPath('code')}`,
    ];
    const permit = ['auth', 'account', 'session'].map((moduleType) => `${moduleType} required pam_permit.so`);
    writeFileSync(tempPath('pam'), [...rules, ...permit, ''].join('\n'));
  });
  afterAll(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true, force: true });
  });

  /**
   * Configures the user's ssh and the host's sshd, which communicate without a port.
   * @param key - the name of the user's key
   * @param command - the forced command for this key
   */
  const configureSsh = (key: string, { command = '', config = '', host = '' } = {}) => {
    const forcedCommand = command && `command="${command.replaceAll('"', '\\"')}" `;
    writeFileSync(tempPath('keys'), forcedCommand + readFileSync(tempPath(`${key}.pub`), 'utf8'));
    const files = [`HostKey ${tempPath('host')}`, `AuthorizedKeysFile ${tempPath('keys')}`, 'StrictModes no'];
    writeFileSync(tempPath('sshd_config'), [host, ...files, 'UsePAM no', 'PermitRootLogin yes'].join('\n'));
    const pam = `unshare --mount sh -c 'mount --bind ${tempPath('pam')} /etc/pam.d/sshd; exec "$@"' sh `;
    const sshdCommand = `${sshd} -i -f ${tempPath('sshd_config')} -E ${tempPath('log')}`;
    const proxy = host.includes('UsePAM yes') ? pam + sshdCommand : sshdCommand;
    const clientSettings = [
      `IdentityFile ${tempPath(key)}`,
      'IdentityAgent none',
      `UserKnownHostsFile ${tempPath('known')}`,
    ];
    writeFileSync(tempPath('config'), [config, ...clientSettings, `ProxyCommand ${proxy}`, ''].join('\n'));
  };

  const withHosts = async <T>(use: (hosts: HostConnectionPool) => Promise<T>) => {
    const hosts = new HostConnectionPool({
      hosts: new Map([['dom0', () => openSshChannel({ destination }, 'dom0')]]),
    });
    try {
      return await use(hosts);
    } finally {
      await hosts.close();
    }
  };

  const runLab = (...args: readonly string[]) =>
    execa(process.execPath, [resolve('dist/lab.js'), ...args, '--host', url], {
      cwd: directory,
      detached: true, // No controlling terminal.
      reject: false,
      all: true,
    });

  const promptCases: [label: string, prompt: string, response: string, key: string, host: string][] = [
    ['a key passphrase', "Enter passphrase for key '.*locked': ", 'sesame', 'locked', ''],
  ];
  const twoFactors = 'UsePAM yes\nAuthenticationMethods publickey,keyboard-interactive';
  const password = `UsePAM yes\nAuthenticationMethods password\nBanner ${tempPath('words')}`;
  if (isRoot)
    promptCases.push(
      [
        'a one-time code after key authentication',
        '\\(\\S+\\) Your code is .*\r\nPassword: ',
        '123456',
        'login',
        twoFactors,
      ],
      ['a password after a banner', "Your code is .*\r\n\r?\\S+'s password: ", '123456', 'login', password],
    );
  test.each(promptCases)(
    'ssh prompts on the terminal for %s once per host, and nothing overwrites the prompt',
    async (_, prompt, response, key, host) => {
      configureSsh(key, { host });
      const before = countLogins();
      const hosts = `{ayanami: ${url}, rei: ${url.replace('ayanami', 'rei')}}`;
      const network = 'network: {bridge: br0, subnet: 192.168.1.0/24}';
      writeFileSync(tempPath('two.yaml'), `hypervisor: kvm\nhosts: ${hosts}\n${network}\nguests: {molly: {}}\n`);
      const options = { cwd: directory, cols: 200, env: { ...process.env, TERM: 'xterm', CI: '' } };
      const args = [resolve('dist/lab.js'), 'status', '--file', 'two.yaml'];
      const child = spawnOnTerminal(process.execPath, args, options);
      let output = '';
      const outputAtPrompt: string[] = [];
      child.onData((data) => {
        output += data;
        if (!new RegExp(prompt).test(output)) return;
        const promptCount = outputAtPrompt.push(output);
        output = '';
        // Longer than the delay before lab shows which host it is reading.
        setTimeout(() => {
          outputAtPrompt[promptCount - 1] = (outputAtPrompt[promptCount - 1] ?? '') + output;
          child.write(`${response}\r`);
        }, 1500);
      });
      await new Promise<void>((done) => child.onExit(() => done()));
      await execa(process.execPath, args.with(1, 'disconnect'), { cwd: directory });
      const intactPrompt = expect.stringMatching(new RegExp(`${prompt}$`));
      expect(outputAtPrompt).toEqual([intactPrompt, intactPrompt]);
      expect(output).toContain(isRoot ? 'ayanami, rei are up' : 'managing guests on ayanami requires root');
      // For root, lab status opens each host twice.
      expect(countLogins() - before).toBe(2);
    },
    120_000,
  );

  test('Ctrl-C on the terminal does not close a persistent connection', async () => {
    configureSsh('login');
    const script = '"$@"; echo ended; sleep 60';
    const args = ['-c', script, 'sh', process.execPath, resolve('dist/lab.js'), 'status', '--host', url];
    const child = spawnOnTerminal('sh', args, { cwd: directory, env: process.env });
    child.onData((data) => data.includes('ended') && child.write('\u0003'));
    await new Promise<void>((done) => child.onExit(() => done()));
    expect((await runLab('disconnect')).all).toContain('disconnected from');
  }, 120_000);

  test('without a terminal, an interactive login fails immediately with a hint', async () => {
    configureSsh('locked');
    expect((await runLab('status')).all).toMatch(
      /cannot reach dom0: \S+: Permission denied .*\n +to test .*, run: ssh \S+ true; .* in an interactive terminal/,
    );
  }, 120_000);

  test('an agent that confirms each use of a key prompts only once', async () => {
    writeFileSync(tempPath('askpass'), `#!/bin/sh\necho asked >> ${tempPath('asked')}\n`, { mode: 0o755 });
    const env = {
      SSH_ASKPASS: tempPath('askpass'),
      SSH_ASKPASS_REQUIRE: 'force',
      DISPLAY: ':0',
      SSH_AUTH_SOCK: tempPath('agent'),
    };
    const { stdout } = await execa('ssh-agent', ['-s', '-a', tempPath('agent')], { env });
    try {
      await execa('ssh-add', ['-q', '-c', tempPath('login')], { env });
      configureSsh('login', { config: `IdentityAgent ${tempPath('agent')}` });
      await withHosts(async (hosts) => {
        await hosts.host('dom0').read(['uname']);
        expect(await hosts.host('dom0').run(['true'])).toMatchObject({ code: 0 });
      });
      expect(readFileSync(tempPath('asked'), 'utf8')).toBe('asked\n');
    } finally {
      process.kill(Number(/PID=(\d+)/.exec(stdout)?.[1]));
    }
  }, 120_000);

  test('lab uses the connection that the user has open, and leaves it open', async () => {
    const config = `ControlPath ${tempPath('mine-%C')}`;
    configureSsh('login', { config, host: 'MaxSessions 1' });
    await execa('ssh', ['-fNM', destination], { stdio: 'ignore' });
    try {
      configureSsh('locked', { config }); // A new login would now fail.
      await withHosts(async (hosts) => {
        expect((await hosts.host('dom0').read(['uname'])).stdout).toBe('Linux\n');
        // The only session that this host allows is busy.
        await expect(hosts.lock('dom0', tempPath('lock'), 'me', () => {})).rejects.toMatchObject({
          message: expect.stringContaining('too few sessions'),
          hint: expect.stringContaining('log in to the host with an SSH key'),
        });
      });
    } finally {
      expect((await execa('ssh', ['-O', 'exit', destination])).exitCode).toBe(0);
    }
  }, 120_000);

  test.each([['up', '--dry-run'], ['status'], ['destroy']])(
    'lab %s reports the message from a host that refuses commands only once',
    async (...args) => {
      // What cloud-init writes for root. It sleeps for 10 s.
      const expectedMessage = 'Please login as the user "debian" rather than the user "root".';
      configureSsh('login', { command: `echo '${expectedMessage}';echo;sleep 1;exit 142` });
      const { all, exitCode } = await runLab(...args);
      expect(exitCode).toBe(1);
      expect(all.replace(/^lab: waiting for .*\n/gm, '')).toBe(
        `lab: cannot reach dom0: ${expectedMessage}\n  to test the login, run: ssh ${destination}; ` +
          'if root login is disabled, run lab with sudo on the host itself',
      );
    },
    120_000,
  );

  test('login banners do not leak into the output of reads and commands', async () => {
    configureSsh('login', { command: 'echo Welcome; echo Quota >&2; printf unfinished; eval "$SSH_ORIGINAL_COMMAND"' });
    await withHosts(async (hosts) => {
      expect((await hosts.host('dom0').read(['uname'])).stdout).toBe('Linux\n');
      const result = await hosts.host('dom0').run(['sh', '-c', 'printf "a\\0b"; echo own >&2; exit 3']);
      expect(result).toMatchObject({ stdout: 'a\0b', stderr: 'own\n', code: 3 });
    });
  }, 120_000);

  const oldServer = (kex: string) => `KexAlgorithms ${kex},diffie-hellman-group14-sha1\nHostKeyAlgorithms ssh-rsa`;
  test.each([
    ['RHEL 5', oldServer('diffie-hellman-group1-sha1'), 'no matching key exchange method found'],
    ['RHEL 6', oldServer('diffie-hellman-group-exchange-sha256'), 'no matching host key type found'],
    ['a server with CBC ciphers only', 'Ciphers aes128-cbc,3des-cbc', 'no matching cipher found'],
    ['a server with old MACs only', 'Ciphers aes128-ctr\nMACs hmac-md5,hmac-sha1-96', 'no matching MAC found'],
    ['a 1024-bit host key', 'HostKeyAlgorithms rsa-sha2-256', 'Invalid key length', 'short'],
  ])(
    'for %s, the hint gives the ~/.ssh/config lines needed to log in',
    async (_, settings, reason, hostKey = 'old') => {
      const host = `HostKey ${tempPath(hostKey)}\n${settings}`;
      // RHEL 9 and Fedora configure ssh this way.
      const baseConfig = hostKey === 'short' ? 'RequiredRSASize 2048' : '';
      configureSsh('old', { host, config: baseConfig });
      const uname = () => withHosts((hosts) => hosts.host('dom0').read(['uname']));
      const { message, hint = '' } = await uname().then(
        () => expect.unreachable(),
        (error: unknown) => error as LabError,
      );
      expect(message).toContain(reason);
      configureSsh('old', { host, config: `${hint.replace(/^.*\n/, '')}\nHost *\n${baseConfig}` });
      expect((await uname()).stdout).toBe('Linux\n');
    },
    120_000,
  );
});

test.each(['sh', 'bash', 'zsh', 'fish', 'tcsh'])('the login shell may be %s', async (shell) => {
  const words = ['a!b', 'c\\\\d', "it's\nnew", '$HOME `id`', '100%', 'ü'];
  const command =
    createGuestChannel(localChannel, { destination: 'molly' })
      .wrap(['printf', '%s\\n', ...words])
      .at(-1) ?? '';
  // sshd starts the login shell in this way.
  expect((await execa(shell, ['-c', command])).stdout).toBe(words.join('\n'));
});
