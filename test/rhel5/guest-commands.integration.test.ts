import { once } from 'node:events';
import {
  existsSync,
  lchownSync,
  linkSync,
  mkdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { execa } from 'execa';
import { describe, expect, onTestFinished, test } from 'vitest';
import { copyFiles } from '../../src/api/copy.ts';
import { buildRelayArgv, relayConnection } from '../../src/api/relay.ts';
import { getPrimaryGuest } from '../../src/config/lab.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { applyChange } from '../../src/engine/apply.ts';
import { expandChanges } from '../../src/engine/expand.ts';
import waitForPingLossScript from '../../src/experiment/faults/wait-for-ping-loss.sh';
import signalScript from '../../src/experiment/faults/signal.sh';
import { sh } from '../../src/model/sh.ts';
import { createSetupFileCopy } from '../../src/steps/setup-files.ts';
import type { CommandOptions } from '../../src/model/host.ts';
import isShuttingDownScript from '../../src/steps/is-shutting-down.sh';
import { parseCommandRecord, planOnceOnlyCommand } from '../../src/steps/run-once.ts';
import { buildUserScriptCommand } from '../../src/steps/user-script.ts';
import { assertNoUnsafeLinks } from '../../src/steps/unsafe-links.ts';
import { assertDefined } from '../../src/util/assert-defined.ts';
import { createTempDirectory } from '../cli/process.ts';
import { getCookbookLab } from '../simulator/red-hat/world.ts';
import { useRhel5Userland } from './userland.ts';

const { channel, host } = useRhel5Userland();

/** Creates a directory that holds `tree`, with a file, a hard link, a symlink and a subdirectory. */
function createTree(): string {
  const directory = createTempDirectory();
  mkdirSync(join(directory, 'tree/sub'), { recursive: true });
  writeFileSync(join(directory, 'tree/sub/a file'), 'content', { mode: 0o750 });
  linkSync(join(directory, 'tree/sub/a file'), join(directory, 'tree/hard'));
  symlinkSync('hard', join(directory, 'tree/soft'));
  return directory;
}

function expectTreeAt(path: string): void {
  expect(['sub/a file', 'soft'].map((name) => readFileSync(join(path, name), 'utf8'))).toEqual(['content', 'content']);
  expect(statSync(join(path, 'hard')).mode & 0o777).toBe(0o750);
}

describe('api/copy-send.sh and api/copy-receive.sh', () => {
  const guest = getPrimaryGuest(getCookbookLab());
  const copy = (from: string, to: string) =>
    copyFiles({ guest, path: from }, { guest, path: to }, async (_, argv) => channel.wrap(argv));

  test('a directory is copied, and merged when it is copied again', async () => {
    const directory = createTree();
    mkdirSync(join(directory, 'target'));

    await copy(join(directory, 'tree'), join(directory, 'target'));
    await copy(join(directory, 'tree'), join(directory, 'target'));

    expectTreeAt(join(directory, 'target/tree'));
  });

  test('a file replaces another', async () => {
    const directory = createTree();
    writeFileSync(join(directory, 'old'), 'old');

    await copy(join(directory, 'tree/hard'), join(directory, 'old'));

    expect(readFileSync(join(directory, 'old'), 'utf8')).toBe('content');
  });
});

describe('steps/trees/unpack.sh', () => {
  test('a directory in setup.files is copied once', async () => {
    const directory = createTree();
    const source = `setup: {files: [{from: tree, to: /target}]}`;
    const [file] = getPrimaryGuest(parseLab(source, join(directory, 'lab.yaml'))).setup?.files ?? [];
    const { plan } = createSetupFileCopy({ ...assertDefined(file, 'the file'), to: join(directory, 'target') });
    // The other change would write lab's record to this machine's /var/lib.
    const planUploads = async () => expandChanges(await plan(host, '')).filter(({ is }) => is === 'command');

    for (const change of await planUploads()) await applyChange(change, host, () => {});

    expectTreeAt(join(directory, 'target'));
    expect(await planUploads()).toEqual([]);
  });
});

describe('util/run-user-program.sh and steps/run-script.sh', () => {
  function runScript(script: string, options?: CommandOptions) {
    const { argv, input } = buildUserScriptCommand(script);
    return host.run(argv, { input, ...options });
  }

  test.each(['echo out; echo error >&2; exit 3', '#!/bin/bash\necho out; echo error >&2; exit 3'])(
    'setup.run reports the output and exit code of %j',
    async (script) => {
      expect(await runScript(script)).toMatchObject({ code: 3, stdout: 'out\n', stderr: 'error\n' });
    },
  );

  test('the output of a command arrives while it is still running', async () => {
    const seen = join(createTempDirectory(), 'seen');
    const script = `echo working; until [ -e ${seen} ]; do sleep 1; done`;

    const outcome = await runScript(script, {
      onLine: () => writeFileSync(seen, ''),
      timeoutMs: 30_000,
    });

    expect(outcome).toMatchObject({ code: 0, stdout: 'working\n' });
  });

  test('a command that times out can print in its SIGTERM handler', async () => {
    const cleaned = join(createTempDirectory(), 'cleaned');
    const script = `trap 'sleep 1; echo out; echo error >&2; touch ${cleaned}; exit 1' TERM; sleep 600 & wait`;

    const outcome = await runScript(script, { timeoutMs: 5000 });

    expect(outcome).toMatchObject({ ending: 'timed-out', stdout: 'out\n' });
    expect(existsSync(cleaned)).toBe(true);
  });

  test('the processes that drain a daemon’s output end on SIGTERM, so they do not delay a shutdown', async () => {
    const script = 'setsid sleep 600 & read -r _ _ _ _ _ session _ < /proc/$$/stat; echo $! $session';
    const { stdout } = await runScript(script);
    expect(stdout).toMatch(/^\d+ \d+\n$/);
    const [daemon, session] = stdout.split(' ').map(Number) as [number, number];
    const isAlive = async (id: number) =>
      !(await execa('pgrep', ['-s', `${id}`, '-r', 'RSD'], { reject: false })).failed;
    await expect.poll(() => isAlive(daemon), { timeout: 20_000 }).toBe(true);
    onTestFinished(() => void process.kill(daemon));

    process.kill(-session, 'SIGTERM');

    await expect.poll(() => isAlive(session), { timeout: 20_000 }).toBe(false);
  });
});

describe('steps/run-once.sh', () => {
  test.each([
    ['exit 0', { succeeded: ['a'.repeat(64)] }],
    ['exit 3', { succeeded: [], unfinished: { id: 'a'.repeat(64), outcome: 'failed' } }],
  ])('the guest records the result of %j', async (script, expected) => {
    const path = join(createTempDirectory(), 'state/record');
    const { argv, input } = planOnceOnlyCommand(path, { id: 'a'.repeat(64), text: script });

    await host.run(argv, { input });

    expect(parseCommandRecord(readFileSync(path, 'utf8'))).toEqual(expected);
  });

  test('a script that times out does not count as done, even if it goes on to exit with 0', async () => {
    const [path, id] = [join(createTempDirectory(), 'record'), 'a'.repeat(64)];
    const text = '#!/bin/bash\ntrap : TERM; sleep 600; echo survived';
    const { argv, input } = planOnceOnlyCommand(path, { id, text });

    const outcome = await host.run(argv, { input, timeoutMs: 5000 });

    expect(outcome).toMatchObject({ ending: 'timed-out', stdout: 'survived\n' });
    expect(parseCommandRecord(readFileSync(path, 'utf8'))).toEqual({
      succeeded: [],
      unfinished: { id, outcome: 'unknown' },
    });
  });
});

describe('steps/check-links.sh and hosts/enter-directory.sh', () => {
  test('another user’s symlink is followed only to that user’s directory', async () => {
    const directory = createTree();
    const link = join(directory, 'link');
    symlinkSync('tree', link);
    lchownSync(link, 65_534, 65_534);

    await expect(assertNoUnsafeLinks(host, [join(link, 'new')])).rejects.toThrow('belongs to user nobody');
    lchownSync(join(directory, 'tree'), 65_534, 65_534);
    await assertNoUnsafeLinks(host, [join(link, 'new')]);
  });
});

describe('steps/is-shutting-down.sh', () => {
  test.each([
    ['N 3', 1],
    ['6 3', 1],
    ['unknown', 1],
    ['3 6', 0],
    ['3 0', 0],
  ])('if runlevel prints %j, exits with %i', async (levels, code) => {
    const bin = createTempDirectory();
    writeFileSync(join(bin, 'runlevel'), `#!/bin/sh\necho ${levels}\n`, { mode: 0o755 });

    const outcome = await host.run(sh('PATH=$1:$PATH; shift; "$@"', bin, ...sh(isShuttingDownScript)));

    expect(outcome).toMatchObject({ code });
  });
});

describe('api/relay.pl', () => {
  async function listen(server: ReturnType<typeof createServer>): Promise<number> {
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    return (server.address() as AddressInfo).port;
  }

  test('lab forward carries a request and its response', async () => {
    const echoPort = await listen(createServer({ allowHalfOpen: true }, (socket) => socket.pipe(socket)));
    const argv = channel.wrap(buildRelayArgv('127.0.0.1', echoPort));
    const port = await listen(createServer({ allowHalfOpen: true }, (client) => void relayConnection(client, argv)));

    expect(await text(connect(port, '127.0.0.1').end('hello'))).toBe('hello');
  });
});

describe('experiment/faults/signal.sh', () => {
  test('lab fault kill-process kills a process by name, and fails if there is none', async () => {
    const name = `victim${process.pid}`;
    const path = join(createTempDirectory(), name);
    symlinkSync('/bin/sleep', path);
    const victim = execa(path, ['600'], { reject: false });
    await once(victim.nodeChildProcess, 'spawn');
    const kill = () => host.run(sh(signalScript, 'KILL', 'Z', name));

    expect(await kill()).toMatchObject({ code: 0 });

    expect(await victim).toMatchObject({ signal: 'SIGKILL' });
    expect(await kill()).toMatchObject({ code: 1, stderr: `no process named ${name}\n` });
  });
});

describe('experiment/faults/wait-for-ping-loss.sh', () => {
  test.each([
    ['succeeds once the guest ignores pings', 1, 0],
    ['fails if the guest keeps responding', 0, 1],
  ])('%s', async (_, ignoresPings, code) => {
    const setUp = `ip link set lo up; echo ${ignoresPings} > /proc/sys/net/ipv4/icmp_echo_ignore_all; exec "$@"`;
    const argv = sh(setUp, ...channel.wrap(sh(waitForPingLossScript, '127.0.0.1')));

    const { exitCode, stderr } = await execa('unshare', ['--net', ...argv], { reject: false });

    expect({ exitCode, stderr }).toEqual({ exitCode: code, stderr: '' });
  });
});
