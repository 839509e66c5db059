import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test, vi } from 'vitest';
import { HEALTH_CHECK_PATH } from '../../src/config/paths.ts';
import { assertGuestProgramsRunnable } from '../../src/api/preflight/guest-programs.ts';
import { healthCheckArgv } from '../../src/drivers/clusters/service/health.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { resolveClientConfig } from '../../src/experiment/clients/client-options.ts';
import { assertRunnableProgram } from '../../src/experiment/programs/runnable.ts';
import { runUserProgram } from '../../src/experiment/programs/run-program.ts';
import { Subreaper } from '../../src/experiment/check/agents/subreaper.ts';
import { omitProxyVariables } from '../../src/experiment/programs/test-environment.ts';
import { getErrorMessage } from '../../src/model/errors.ts';
import type { Argv } from '../../src/model/host.ts';
import { buildUserScriptCommand } from '../../src/steps/user-script.ts';
import { createTempDirectory } from '../cli/process.ts';

/** Whether a program passed, and its captured output. */
interface Outcome {
  readonly passed: boolean;
  readonly message: string;
}

/**
 * Runs a command locally with the environment it would have in a guest.
 * ssh gives a guest none of the user's variables.
 */
async function runAsInGuest([program, ...args]: Argv, input = ''): Promise<Outcome> {
  const { failed, stdout, stderr } = await execa(program, args, {
    input,
    reject: false,
    extendEnv: false,
    env: { PATH: process.env.PATH },
  });
  return { passed: !failed, message: `${stdout.slice(-200)}${stderr.slice(-200)}` };
}

/** Runs a command from `setup.run`. */
export function runSetupCommand(text: string): Promise<Outcome> {
  const { argv, input } = buildUserScriptCommand(text);
  return runAsInGuest(argv, input);
}

async function runLocally(path: string): Promise<Outcome> {
  const { failure, lastLine, stdout } = await runUserProgram(
    [path],
    omitProxyVariables(process.env),
    60_000,
    undefined,
    () => {},
  );
  return { passed: failure === undefined, message: lastLine ?? failure ?? stdout };
}

const parseLabWithKeys = (path: string, keys: string) => parseLab(`guests: 1\n${keys}`, join(path, '../lab.yaml'));

/** How lab checks and starts each kind of program. */
export const programRunners: Readonly<Record<string, (path: string) => Promise<Outcome>>> = {
  test(path) {
    assertRunnableProgram(path);
    return runLocally(path);
  },
  client(path) {
    resolveClientConfig(parseLabWithKeys(path, 'clients: { read: program }'), { maxDowntime: 0 });
    return runLocally(path);
  },
  setup(path) {
    // YAML itself strips a trailing CR.
    const text = readFileSync(path, 'utf8')
      .replace('\uFEFF', '')
      .replace(/^/gm, (_, offset: number, source: string) => (source[offset - 1] === '\r' ? '' : '      '));
    const [command] = parseLabWithKeys(path, `setup:\n  run:\n    - |\n${text}`).guests[0]?.setup?.run ?? [];
    return runSetupCommand(command?.text ?? '');
  },
  health(path) {
    assertGuestProgramsRunnable(parseLabWithKeys(path, 'cluster: { stack: none, health: program, units: [etcd] }'));
    return runAsInGuest(healthCheckArgv.map((arg) => (arg === HEALTH_CHECK_PATH ? path : arg)) as unknown as Argv);
  },
  async agent(path) {
    assertGuestProgramsRunnable(parseLabWithKeys(path, 'mounts: [{ from: ., to: /usr/lib/ocf/resource.d/mine }]'));
    const subreaper = await Subreaper.start({ argv: (_, argv) => Promise.resolve(argv) }, 'molly');
    onTestFinished(() => subreaper.close());
    const { code, output } = await subreaper.call({ argv: [path], env: {}, timeoutMs: 60_000 });
    return { passed: code === 0, message: output };
  },
};

/** Writes `text` to an executable file and runs it as the given kind of program. */
export async function runProgramAs(kind: string, text: string): Promise<Outcome> {
  const path = join(createTempDirectory(), 'program');
  writeFileSync(path, text, { mode: 0o755 });
  try {
    return await (programRunners[kind] as (path: string) => Promise<Outcome>)(path);
  } catch (error) {
    return { passed: false, message: getErrorMessage(error) };
  }
}

const passes = (pattern: RegExp) => ({ passed: true, message: expect.stringMatching(pattern) as unknown });

/** Matches a failed outcome by its output. */
export const failsWith = (pattern: RegExp) => ({ passed: false, message: expect.stringMatching(pattern) as unknown });

/** Registers the tests that every kind of program must pass. */
export function defineProgramTests(kind: string): void {
  test.for([
    ['CRLF', '#!/bin/sh\r\necho fine\r\n', /has Windows line endings \(CRLF\)/],
    ['a byte order mark', '\uFEFF#!/bin/sh\necho fine\n', /starts with a byte order mark/],
  ] as const)('with %s is rejected before it starts, unless it is inline in lab.yaml', async ([, text, pattern]) => {
    expect(await runProgramAs(kind, text)).toEqual(kind === 'setup' ? passes(/fine/) : failsWith(pattern));
  });

  // For the health program, the `setup` step reports the interpreter: see programs.test.ts.
  if (kind !== 'health')
    test.for(['/bin/missing', '/usr/bin/env missing'])('names its interpreter %s', async (line) => {
      expect(await runProgramAs(kind, `#!${line}\n`)).toEqual(failsWith(/missing/));
    });

  test('finishes even if a background child keeps its output open', async () => {
    const gate = join(createTempDirectory(), 'gate');
    writeFileSync(gate, '');

    const outcome = await runProgramAs(kind, `#!/bin/sh\nwhile [ -e ${gate} ]; do sleep 0.1; done &\nprintf fine\n`);

    expect(outcome).toEqual(passes(/^fine/));
  });

  test('inherits no proxy settings', async () => {
    for (const name of ['http_proxy', 'HTTPS_PROXY', 'all_proxy']) vi.stubEnv(name, 'http://127.0.0.1:3128');
    onTestFinished(() => void vi.unstubAllEnvs());

    expect(await runProgramAs(kind, '#!/bin/sh\necho "[$http_proxy$HTTPS_PROXY$all_proxy]"\n')).toEqual(passes(/\[\]/));
  });

  test('may close a pipe and its own output', async () => {
    const text = '#!/bin/sh\nwhile :; do echo fine; done | head -n 1\nexec >&- 2>&-\nexit 3\n';

    expect(await runProgramAs(kind, text)).toEqual(failsWith(/^fine\s*$/));
  });
}
