import { hash, randomBytes, randomUUID } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { describe, expect, test as baseTest } from 'vitest';
import type { HostChannel } from '../../src/hosts/channel.ts';
import { ShellHost } from '../../src/hosts/shell-host.ts';
import { decodeText } from '../../src/model/change.ts';
import type { CommandOptions } from '../../src/model/host.ts';
import { poll } from '../../src/util/poll.ts';
import { runOrThrow } from '../../src/util/run-or-throw.ts';

/* The contract of `Host.run`, which every channel must meet. The tests observe the target only through the channel. */

/** Long enough for a script to start its children on a busy machine. */
const timeoutMs = 5000;

/** Opens a host with a scratch directory, in which scripts record their processes' IDs. */
export async function openTarget(channel: HostChannel, defaults: CommandOptions = {}) {
  const directory = `/tmp/lab-conformance-${randomUUID()}`;
  const localDirectory = mkdtempSync(join(tmpdir(), 'lab-conformance-'));
  const localPids = join(localDirectory, 'pids');
  const recordPid = ['sh', '-c', 'echo $$ >> "$0"; exec "$@"', localPids] as const;
  const recording: HostChannel = {
    ...channel,
    wrap: (...args) => [...recordPid, ...channel.wrap(...args)],
    close: async () => {},
  };
  const host = new ShellHost('target', () => Promise.resolve(recording));
  const readText = async (name: string) => decodeText(await host.readFile(`${directory}/${name}`));
  async function waitForFile(name: string): Promise<string> {
    const text = await poll(() => readText(name), { timeoutMs: 120_000, intervalMs: 50 });
    if (text === undefined) throw new Error(`the command did not write ${name}`);
    return text;
  }
  await runOrThrow(host, ['mkdir', directory], defaults);
  return {
    host,
    directory,
    readText,
    waitForFile,
    run: (script: string, options?: CommandOptions) =>
      host.run(['sh', '-c', `cd ${directory}; ${script}`], { ...defaults, ...options }),
    /** Whether the process whose ID is in this file is running. A zombie is not. */
    async isRunning(pidFile: string): Promise<boolean> {
      const { stdout } = await host.read([
        'grep',
        '-s',
        '^State:',
        `/proc/${Number(await waitForFile(pidFile))}/status`,
      ]);
      return /^State:\s+[^ZX\s]/.test(stdout);
    },
    /** Kills the local end of all the host's connections. */
    cutConnections(): void {
      for (const pid of readFileSync(localPids, 'utf8').trim().split('\n')) {
        try {
          process.kill(-Number(pid), 'SIGKILL');
        } catch {
          // That connection has already been closed.
        }
      }
    },
    async close(): Promise<void> {
      await host.run(['sh', '-c', 'kill -9 $(cat "$0"/*.pid); rm -r "$0"', directory]);
      await host.close();
      rmSync(localDirectory, { recursive: true });
    },
  };
}

type Target = Awaited<ReturnType<typeof openTarget>>;

/** Starts a child in each way that a command can, and one daemon in each way. It then hangs. */
const familyScript = `
  sleep 600 & echo $! > background.pid
  (sleep 600 & echo $! > orphan.pid)
  bash -c 'set -m; sleep 600 & echo $! > job.pid; wait' &
  sh -c 'trap "" TERM; echo $$ > stubborn.pid; while :; do sleep 1; done' &
  setsid sh -c 'echo $$ > daemon.pid; exec sleep 600' &
  (setsid sh -c 'echo $$ > forked-daemon.pid; exec sleep 600' < /dev/null > /dev/null 2>&1 &)
  echo starting; echo no quorum >&2; echo $$ > main.pid
  exec sleep 600`;

const children = ['main.pid', 'background.pid', 'orphan.pid', 'job.pid', 'stubborn.pid'];
const daemons = ['daemon.pid', 'forked-daemon.pid'];

const waitForFamily = (target: Target) => Promise.all([...children, ...daemons].map(target.waitForFile));

async function listSurvivors(target: Target): Promise<readonly string[]> {
  const all = [...children, ...daemons];
  const running = await Promise.all(all.map((name) => target.isRunning(name)));
  return all.filter((_, n) => running[n]);
}

/**
 * Defines the conformance tests for a channel.
 * @param defaults - options for every command, such as `leavesNoProcess` to use pooled shells
 */
export function describeChannelConformance(name: string, open: () => Promise<HostChannel>, defaults?: CommandOptions) {
  const test = baseTest.extend<{ target: Target }>({
    // eslint-disable-next-line no-empty-pattern -- vitest requires a destructuring pattern.
    async target({}, use) {
      const target = await openTarget(await open(), defaults);
      await use(target);
      await target.close();
    },
  });

  describe.concurrent(`a command on ${name}`, () => {
    test('runs once and reports its exit code, whatever that code means to ssh or a shell', async ({ target }) => {
      const codes = [0, 1, 124, 126, 127, 130, 137, 143, 255];

      for (const code of codes)
        expect(await target.run(`echo ${code} >> runs; printf out; printf err >&2; exit ${code}`)).toMatchObject({
          ending: 'exited',
          code,
          stdout: 'out',
          stderr: 'err',
        });

      expect(await target.readText('runs')).toBe(`${codes.join('\n')}\n`);
    });

    test('exits with 127 if its program is missing', async ({ target }) => {
      const outcome = await target.host.run(['no-such-program'], defaults);

      expect(outcome).toMatchObject({ ending: 'exited', code: 127 });
      expect(outcome.stderr).toContain('no-such-program: not found');
    });

    test('reports the signal that killed it, even one sent to its whole process group', async ({ target }) => {
      for (const signal of ['HUP', 'KILL', 'SEGV', 'TERM'])
        expect(await target.run(`ulimit -c 0; echo before; kill -s ${signal} 0`)).toMatchObject({
          ending: 'signalled',
          signal: `SIG${signal}`,
          stdout: 'before\n',
          stderr: '',
        });
    });

    test('inherits no ignored signals and none of the supervisor’s descriptors', async ({ target }) => {
      const { stdout } = await target.run(
        'grep SigIgn /proc/self/status; for fd in $(seq 0 30); do [ ! -e /proc/$$/fd/$fd ] || echo $fd; done',
      );

      // Signals 1 to 16 include HUP, INT, QUIT, PIPE and TERM.
      expect(stdout).toMatch(/^SigIgn:\s+\w{12}0000\n0\n1\n2\n$/);
    });

    test('ends with its children at its deadline, even if they ignore SIGTERM; daemons stay', async ({ target }) => {
      const outcome = await target.run(familyScript, { timeoutMs });

      expect(outcome).toMatchObject({ ending: 'timed-out', stdout: 'starting\n' });
      expect(outcome.stderr).toMatch(/^no quorum\n/);
      expect(await listSurvivors(target)).toEqual(daemons);
    });

    test('has timed out even if it handles SIGTERM by exiting with 0', async ({ target }) => {
      const outcome = await target.run(`trap 'echo cleaned up; exit 0' TERM; sleep 600 & wait`, { timeoutMs });

      expect(outcome).toMatchObject({ ending: 'timed-out', stdout: 'cleaned up\n' });
    });

    test('ends with its children when cancelled; daemons stay, and the next command runs', async ({ target }) => {
      const running = target.run(familyScript);
      await waitForFamily(target);

      target.host.kill();

      expect(await running).toMatchObject({ ending: 'cancelled', stdout: 'starting\n' });
      expect(await listSurvivors(target)).toEqual(daemons);
      expect(await target.run('true')).toMatchObject({ ending: 'exited', code: 0 });
    });

    test('may use a longer grace period to finish after it is cancelled', async ({ target }) => {
      const running = target.run(`trap '' TERM; echo $$ > main.pid; sleep 8; echo > done`, { gracePeriodMs: 600_000 });
      await target.waitForFile('main.pid');

      target.host.kill();

      expect(await running).toMatchObject({ ending: 'cancelled' });
      expect(await target.readText('done')).toBe('\n');
    });

    test('can be cancelled while it ignores a large input', async ({ target }) => {
      const running = target.run('echo $$ > main.pid; exec sleep 600', { input: Buffer.alloc(20e6) });
      await target.waitForFile('main.pid');

      target.host.kill();

      expect(await running).toMatchObject({ ending: 'cancelled' });
      expect(await target.isRunning('main.pid')).toBe(false);
    });

    test('never starts if it is cancelled while connecting', async ({ target }) => {
      const running = target.run('echo ran > runs');

      target.host.kill();

      expect(await running).toMatchObject({ ending: 'cancelled' });
      await target.run('true');
      expect(await target.readText('runs')).toBeUndefined();
    });

    test('returns when it exits, although a child that it leaves running holds its output', async ({ target }) => {
      const outcome = await target.run('sleep 600 & echo $! > child.pid; echo done; exit 3');

      expect(outcome).toMatchObject({ ending: 'exited', code: 3, stdout: 'done\n' });
      expect(await target.isRunning('child.pid')).toBe(true);
    });

    test('is lost, not failed, if its connection is cut, and can then be stopped', async ({ target }) => {
      const running = target.run(familyScript);
      await waitForFamily(target);

      target.cutConnections();

      const outcome = await running;
      expect(outcome).toMatchObject({ ending: 'lost', reason: 'the connection was lost' });
      expect(await listSurvivors(target)).toEqual([...children, ...daemons]);
      expect(outcome.ending === 'lost' && (await outcome.stop(120_000))).toBe(true);
      expect(await listSurvivors(target)).toEqual(daemons);
    });

    test('receives binary input of any size unchanged', async ({ target }) => {
      for (const size of [0, 1, 65_536, 65_537, 20e6]) {
        const input = randomBytes(size);

        const outcome = await target.run('sha256sum /dev/stdin', { input });

        const stdout = `${hash('sha256', input)}  /dev/stdin\n`;
        expect(outcome, `${size} bytes`).toMatchObject({ ending: 'exited', code: 0, stdout, stderr: '' });
      }
    });

    test('receives a stream, and a file written from one reads back unchanged', async ({ target }) => {
      const chunks = [Buffer.from('\n\0'), randomBytes(3e6), Buffer.from('\n')];
      const bytes = Buffer.concat(chunks);
      const content = { length: bytes.length, digest: () => '', stream: () => Readable.from(chunks) };

      await target.host.writeFile(`${target.directory}/file`, content, 0o600);

      expect(bytes.equals((await target.host.readFile(`${target.directory}/file`)) ?? Buffer.alloc(0))).toBe(true);
    });

    test('does not leave unread input to be executed', async ({ target }) => {
      for (const lines of [1, 100_000])
        expect(
          await target.run('exit 4', { input: `echo ran > ${target.directory}/runs\n`.repeat(lines) }),
        ).toMatchObject({ ending: 'exited', code: 4, stderr: '' });

      expect(await target.readText('runs')).toBeUndefined();
    });

    test('returns large binary output on both streams', async ({ target }) => {
      const input = randomBytes(8e6);

      const { stdout, stderr } = await target.run('cat > file; cat file >&2 & cat file; wait', { input });

      // Output is decoded as UTF-8.
      const expected = hash('sha256', input.toString());
      expect([hash('sha256', stdout), hash('sha256', stderr)]).toEqual([expected, expected]);
    });

    test('delivers lines of output while it is still running', async ({ target }) => {
      const lines: string[] = [];
      const onLine = (line: string) => {
        if (lines.push(line) === 1) void target.run('echo > seen');
      };

      await target.run('echo first; until [ -e seen ]; do sleep 0.1; done; printf last >&2', { onLine });

      expect(lines).toEqual(['first', 'last']);
    });

    test('is stopped if it prints without end', async ({ target }) => {
      const running = target.run('echo $$ > main.pid; exec cat /dev/zero');

      await expect(running).rejects.toThrow('printed more than 100 MB');
      expect(await target.isRunning('main.pid')).toBe(false);
    });
  });
}
