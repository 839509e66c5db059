import { once } from 'node:events';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { execa } from 'execa';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { healthProgram } from '../../src/config/paths.ts';
import { assertGuestPrograms } from '../../src/context/guest-programs.ts';
import { healthCommand } from '../../src/drivers/clusters/service/health.ts';
import { readLab } from '../../src/drivers/read-lab.ts';
import { chosenClients } from '../../src/experiment/clients/choices.ts';
import { assertProgram, runProgram } from '../../src/experiment/program.ts';
import { Subreaper } from '../../src/experiment/subreaper.ts';
import { withoutProxies } from '../../src/experiment/test-environment.ts';
import { testsIn } from '../../src/experiment/test-runner/runs.ts';
import { messageOf } from '../../src/model/errors.ts';
import type { Argv } from '../../src/model/host.ts';
import { runScript } from '../../src/steps/script.ts';
import { scratch } from '../cli/process.ts';
import { given } from '../steps/local-guest.ts';

/* A program of the user is started in one way. The programs for guests run on this machine here. */

/** Whether a program has passed, and what lab has of its output. */
interface Outcome {
  readonly passed: boolean;
  readonly says: string;
}

/** ssh gives a guest none of the user's variables. */
async function inGuest([program, ...args]: Argv): Promise<Outcome> {
  const { failed, stdout, stderr } = await execa(program, args, {
    reject: false,
    extendEnv: false,
    env: { PATH: process.env.PATH },
  });
  return { passed: !failed, says: `${stdout.slice(-200)}${stderr.slice(-200)}` };
}

async function here(path: string): Promise<Outcome> {
  const { failure, stdout } = await runProgram([path], withoutProxies(process.env), 60_000, undefined, () => {});
  return { passed: failure === undefined, says: failure ?? stdout };
}

const labWith = (path: string, keys: string) => readLab(`guests: 1\n${keys}`, join(path, '../lab.yaml'));

/** How lab checks and starts each kind of program. */
const kinds: Readonly<Record<string, (path: string) => Promise<Outcome>>> = {
  test(path) {
    assertProgram(path);
    return here(path);
  },
  client(path) {
    chosenClients(labWith(path, 'clients: { read: program }'), { backWithin: 0 });
    return here(path);
  },
  setup(path) {
    // YAML itself drops the CR of a line.
    const text = readFileSync(path, 'utf8')
      .replace('\uFEFF', '')
      .replace(/^/gm, (_, at: number, all: string) => (all[at - 1] === '\r' ? '' : '      '));
    const [command] = labWith(path, `setup:\n  run:\n    - |\n${text}`).guests[0]?.setup?.run ?? [];
    return inGuest(runScript(command?.text ?? ''));
  },
  health(path) {
    assertGuestPrograms(labWith(path, 'cluster: { stack: none, health: program, units: [etcd] }'));
    return inGuest(healthCommand.map((word) => (word === healthProgram ? path : word)) as unknown as Argv);
  },
  async agent(path) {
    assertGuestPrograms(labWith(path, 'mounts: [{ from: ., to: /usr/lib/ocf/resource.d/mine }]'));
    const subreaper = await Subreaper.on({ argv: (_, argv) => Promise.resolve(argv) }, 'molly');
    onTestFinished(() => subreaper.close());
    const { code, output } = await subreaper.call({ argv: [path], env: {}, timeoutMs: 60_000 });
    return { passed: code === 0, says: output };
  },
};

async function outcomeOf(kind: string, text: string): Promise<Outcome> {
  const path = join(scratch(), 'program');
  writeFileSync(path, text, { mode: 0o755 });
  try {
    return await (kinds[kind] as (path: string) => Promise<Outcome>)(path);
  } catch (error) {
    return { passed: false, says: messageOf(error) };
  }
}

const passes = (says: RegExp) => ({ passed: true, says: expect.stringMatching(says) as unknown });
const fails = (says: RegExp) => ({ passed: false, says: expect.stringMatching(says) as unknown });

for (const kind of Object.keys(kinds))
  // The subreaper needs python3.
  describe(`a program as ${kind}`, { tags: kind === 'agent' ? ['system'] : [] }, () => {
    test.for([
      ['CRLF', '#!/bin/sh\r\necho fine\r\n', /has Windows line ends \(CRLF\)/],
      ['a byte order mark', '\uFEFF#!/bin/sh\necho fine\n', /begins with a byte order mark/],
    ] as const)('with %s is refused before it starts, unless it is a text in lab.yaml', async ([, text, says]) => {
      expect(await outcomeOf(kind, text)).toEqual(kind === 'setup' ? passes(/fine/) : fails(says));
    });

    // For the health program, the step `setup` names the interpreter: see below.
    test.skipIf(kind === 'health').for(['/bin/missing', '/usr/bin/env missing'])(
      'names its interpreter %s',
      async (line) => {
        expect(await outcomeOf(kind, `#!${line}\n`)).toEqual(fails(/missing/));
      },
    );

    test('ends although its child in the background keeps the output open', async () => {
      const gate = join(scratch(), 'gate');
      writeFileSync(gate, '');

      const outcome = await outcomeOf(kind, `#!/bin/sh\nwhile [ -e ${gate} ]; do sleep 0.1; done &\nprintf fine\n`);

      expect(outcome).toEqual(passes(/^fine/));
    });

    test('gets no proxy', async () => {
      for (const name of ['http_proxy', 'HTTPS_PROXY', 'all_proxy']) vi.stubEnv(name, 'http://127.0.0.1:3128');
      onTestFinished(() => void vi.unstubAllEnvs());

      expect(await outcomeOf(kind, '#!/bin/sh\necho "[$http_proxy$HTTPS_PROXY$all_proxy]"\n')).toEqual(passes(/\[\]/));
    });

    test.for(['', '>&2'])('is ended if it prints without end %s', { tags: 'slow' }, async (where) => {
      const outcome = await outcomeOf(kind, `#!/bin/sh\nyes ${'y'.repeat(200)} ${where}\n`);

      expect(outcome).toEqual(fails(/printed more than 64 MiB/));
    });

    test('may close a pipe, and its own output', async () => {
      const text = '#!/bin/sh\nwhile :; do echo fine; done | head -n 1\nexec >&- 2>&-\nexit 3\n';

      expect(await outcomeOf(kind, text)).toEqual(fails(/^fine\s*$/));
    });
  });

test('a report gets the first and the last lines of a test, also an unfinished one', async () => {
  const lines: string[] = [];
  const argv: Argv = ['sh', '-c', 'seq 20000; printf end; false'];

  const { failure } = await runProgram(argv, process.env, 60_000, undefined, (line) => lines.push(line));

  expect(lines.slice(9999, 10_002)).toEqual(['10000', '… lab leaves out lines here', '19802']);
  expect([lines.at(-1), failure]).toEqual(['end', 'end']);
});

test('setup ends a line without end', { tags: 'slow' }, async () => {
  expect(await inGuest(runScript('cat /dev/zero'))).toEqual(fails(/printed more than 64 MiB/));
});

test('lab has the lines of a command of setup that still runs', async () => {
  const gate = join(scratch(), 'gate');
  writeFileSync(gate, '');
  const [program, ...args] = runScript(`echo waiting >&2; while [ -e ${gate} ]; do sleep 0.1; done`);

  expect(String(await once(execa(program, args).stderr, 'data'))).toBe('waiting\n');
});

test('a server that setup starts with & lives on, and may print', async () => {
  const directory = scratch();
  const server = `until [ -e ${directory}/go ]; do sleep 0.05; done; seq 100000; seq 100000 >&2
    touch ${directory}/done`;

  await inGuest(runScript(`(set -e; ${server}) &`));

  writeFileSync(join(directory, 'go'), '');
  await expect.poll(() => readFileSync(join(directory, 'done'), 'utf8'), { timeout: 30_000 }).toBe('');
});

test('only the programs in test/ are tests, and lab names the rest', () => {
  const directory = scratch();
  const files = { 'ok.sh': 0o755, 'ok.sh~': 0o755, '.gitkeep': 0o644, 'README.md': 0o644, 'conftest.py': 0o644 };
  for (const [name, mode] of Object.entries(files)) writeFileSync(join(directory, name), 'true\n', { mode });
  writeFileSync(join(directory, 'forgotten.sh'), '#!/bin/sh\n');
  symlinkSync('ok.sh', join(directory, 'link.sh'));
  mkdirSync(join(directory, 'data'));

  const { tests, others } = testsIn(directory);

  expect(tests.map((path) => basename(path))).toEqual(['forgotten.sh', 'link.sh', 'ok.sh']);
  expect(others.map((path) => basename(path))).toEqual(['README.md', 'conftest.py', 'data', 'ok.sh~']);
});

test.for(['#!/bin/sh\r\ntrue\r\n', '\uFEFF#!/bin/sh\r\ntrue\r\n'])('the hint mends %j', async (text) => {
  const path = join(scratch(), 'my test');
  writeFileSync(path, text, { mode: 0o755 });
  const hint = await Promise.resolve(path)
    .then(assertProgram)
    .catch((error: unknown) => (error as { complaints: [{ hint: string }] }).complaints[0].hint);

  await execa('sh', ['-c', String(hint)]);

  expect(readFileSync(path, 'utf8')).toBe('#!/bin/sh\ntrue\n');
});

test('lab up names the interpreter that a guest lacks for the health program', async () => {
  const { write, up } = given('cluster: { stack: none, health: health.py, units: [etcd] }');
  write('here/health.py', '#!/usr/bin/env python4\n');
  await up();

  await expect(up()).rejects.toThrow('the first line of health.py names python4, which molly lacks');
});
