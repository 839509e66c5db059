import { execSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { buildRecipeChapters } from '../../recipes/index.ts';
import { selectRestartChapters } from '../../recipes/runs/parts.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { applyChange } from '../../src/engine/apply.ts';
import { expandChanges } from '../../src/engine/expand.ts';
import { type Change, isUserCommand } from '../../src/model/change.ts';
import type { RefusedError } from '../../src/model/errors.ts';
import { listChapterSteps, type Step } from '../../src/model/step.ts';
import { ensureBootstrapped, isBootstrapComplete } from '../../src/steps/bootstrap.ts';
import { createLocalGuest } from './local-guest.ts';

const probes = { hasBooted: () => Promise.resolve(true), isPoweredOn: () => Promise.resolve(true) };

/** Creates guests whose commands really run, on this machine. */
function createGuests() {
  const directory = mkdtempSync(join(tmpdir(), 'lab-bootstrap-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const log = join(directory, 'log');
  const on = (name: string) => ({ ...createLocalGuest(join(directory, name)), name });
  /** Applies the step, and returns its notices. `isLast` picks the change after which lab is killed. */
  async function up(
    commands: readonly string[],
    guests: readonly [string, ...string[]] = ['a', 'b'],
    isLast = (_: Change) => false,
  ) {
    const lab = parseLab(`guests: [${guests.join()}]`, 'lab.yaml');
    const changes = await ensureBootstrapped(lab, commands, probes).plan({ host: on(guests[0]), on });
    for (const change of expandChanges(changes)) {
      await applyChange(change, on(('on' in change && change.on) || guests[0]), () => {});
      if (isLast(change)) break;
    }
    return changes.flatMap((change) => (change.is === 'wait' ? change.message : []));
  }
  return {
    up,
    on,
    /** A command that, on its first run, is killed together with the shell that records it, as in a power loss. */
    killRecorderOnce: `if mkdir ${directory}/killed; then kill -KILL 0; fi`,
    /** Returns a command that logs a word. */
    say: (word: string) => `echo ${word} >> ${log}`,
    said: () => (existsSync(log) ? readFileSync(log, 'utf8').trim().split('\n') : []),
    /** Expects a refusal, and runs the command in its hint that starts with these words. */
    followHint: async (running: Promise<unknown>, words: string) => {
      const { hint = '' } = (await running.catch((error: unknown) => error)) as RefusedError;
      const line = hint.split('\n').find((candidate) => candidate.startsWith(words)) ?? '';
      const [, guest = '', script = ''] = /lab ssh (\w+) -- '(.*)'/.exec(line) ?? [];
      expect(script, hint).not.toBe('');
      execSync(script.replaceAll(' /var/', ` ${join(directory, guest)}/var/`));
    },
  };
}

describe('cluster.bootstrap', () => {
  test('runs its commands in order, including repeated ones, and only once', async () => {
    const { say, said, up } = createGuests();
    const commands = [say('start'), say('mkfs'), say('start')];

    await up(commands);
    const notices = await up(commands);

    expect({ said: said(), notices }).toEqual({ said: ['start', 'mkfs', 'start'], notices: [] });
  });

  test('is complete on every node once its last command has succeeded, and not before', async () => {
    const { say, up, on } = createGuests();
    const readNodes = () => Promise.all(['a', 'b'].map((name) => isBootstrapComplete(on(name))));
    const beforeStart = await readNodes();
    await expect(up([say('complete'), 'exit 3'])).rejects.toThrow('exit code 3');
    const afterFailure = await readNodes();

    await up([say('complete'), say('load')]);

    expect([...beforeStart, ...afterFailure]).not.toContain(true);
    expect(await readNodes()).toEqual([true, true]);
  });

  test('does not repeat a command that succeeded after lab was killed', async () => {
    const { say, said, up } = createGuests();
    const commands = [say('mkfs'), say('load')];
    await up(commands, undefined, isUserCommand);

    await up(commands);

    expect(said()).toEqual(['mkfs', 'load']);
  });

  test.for<[string, string[]]>([
    ['to run it again', ['mkfs', 'mkfs', 'load']],
    ['to mark it as done', ['mkfs', 'load']],
  ])('stops if a command’s outcome is unknown, and says how %s', async ([words, expected]) => {
    const { say, said, up, followHint, killRecorderOnce } = createGuests();
    const commands = [`${say('mkfs')}; ${killRecorderOnce}`, say('load')];
    await expect(up(commands)).rejects.toThrow();

    await followHint(up(commands), words);
    await up(commands);

    expect(said()).toEqual(expected);
  });

  test.for<[string, string[], string[]]>([
    ['corrected', ['mkfs', 'sync', 'stop'], ['sync', 'stop']],
    ['removed', ['mkfs', 'stop'], ['stop']],
    ['corrected, and another one is inserted at the start', ['new', 'mkfs', 'sync'], ['new', 'sync']],
    ['corrected and moved to the start', ['sync', 'mkfs'], ['sync']],
  ])('resumes without repeating anything if the failed command is %s', async ([, edited, expected]) => {
    const { say, said, up } = createGuests();
    await expect(up([say('mkfs'), 'exit 3', say('stop')])).rejects.toThrow('exit code 3');

    await up(edited.map(say));

    expect(said()).toEqual(['mkfs', ...expected]);
  });

  test.for<[string, string[], string[], string[]]>([
    ['deleted', ['load'], [], ['load']],
    ['edited', ['modprobe', 'mkfs-f', 'load'], ['mkfs-f'], ['modprobe', 'load']],
  ])('asks which commands to run if one that has succeeded is %s', async ([, edited, done, expected]) => {
    const { say, said, up, followHint } = createGuests();
    await expect(up([say('mkfs'), 'exit 3'])).rejects.toThrow('exit code 3');

    for (const word of done) await followHint(up(edited.map(say)), `to mark \`echo ${word}`);
    await followHint(up(edited.map(say)), 'to run the commands');
    await up(edited.map(say));

    expect(said()).toEqual(['mkfs', ...expected]);
  });

  test.for<[string, string[]]>([
    ['to keep the data', ['mkfs']],
    ['to run them again', ['mkfs', 'mkfs']],
  ])('stops if all nodes were replaced at once, and says how %s', async ([words, expected]) => {
    const { say, said, up, followHint } = createGuests();
    await up([say('mkfs')], ['a', 'b']);

    await followHint(up([say('mkfs')], ['c', 'd']), words);
    await up([say('mkfs')], ['c', 'd']);

    expect(said()).toEqual(expected);
  });

  test.for<[string, string, string[]]>([
    ['unfinished', '', ['load']],
    ['complete', 'complete\n', []],
  ])('continues from a record that version 2.1 left %s', async ([, lastLine, expected]) => {
    const { say, said, up, on } = createGuests();
    const record = Buffer.from(`${hash('sha256', say('mkfs'))}\n${lastLine}`);
    await on('b').writeFile('/var/lib/cluster-lab/bootstrap', record, 0o600);

    await up([say('mkfs'), say('load')]);

    expect(said()).toEqual(expected);
  });

  test.for([['mkfs-f'], ['wipe', 'mkfs'], ['mkfs', 'more']])(
    'once complete, reports an edit such as %j instead of running it',
    async (edited) => {
      const { say, said, up } = createGuests();
      await up([say('mkfs')]);

      const notices = await up(edited.map(say));

      expect(said()).toEqual(['mkfs']);
      expect(notices).toEqual([expect.stringContaining('cluster.bootstrap runs only once')]);
    },
  );

  test('does not run again after every node has been replaced, one at a time', async () => {
    const { say, said, up } = createGuests();
    await up([say('mkfs')], ['a', 'b']);

    await up([say('mkfs')], ['c', 'b']);
    await up([say('mkfs')], ['c', 'd']);

    expect(said()).toEqual(['mkfs']);
  });
});

describe.for([
  ['pacemaker', 'resources.bootstrap', ['6.setup-client', '6.setup-b', '9.online']],
  ['none', '9.bootstrap', ['6.setup-client', '6.setup-b']],
] as const)('the bootstrap step with cluster.stack: %s', ([stack, id, earlier]) => {
  const yaml = `hypervisor: kvm
guests: { client: { cluster: false }, a: {}, b: {} }
setup: { run: [date] }
cluster: { stack: ${stack}, bootstrap: mkfs }`;
  const buildChapters = () => buildRecipeChapters(parseLab(yaml, 'lab.yaml'));
  const listDependencies = (step: Step | undefined) => {
    const found = new Set(step?.after);
    for (const { after } of found) for (const other of after) found.add(other);
    return [...found].map((other) => other.id);
  };

  test('runs on the first node, after every guest is set up', () => {
    const step = listChapterSteps(buildChapters()).find((candidate) => candidate.id === id);

    expect(step?.on).toBe('a');
    expect(listDependencies(step)).toEqual(expect.arrayContaining([...earlier]));
  });

  test('is not part of a restore', () => {
    expect(listChapterSteps(selectRestartChapters(buildChapters())).map((step) => step.id)).not.toContain(id);
  });
});
