import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { buildRecipeChapters } from '../../recipes/index.ts';
import { selectRestartChapters } from '../../recipes/runs/parts.ts';
import { filterLabToNodes } from '../../src/config/nodes.ts';
import { parseLab } from '../../src/drivers/parse-lab.ts';
import { applyChange } from '../../src/engine/apply.ts';
import { expandChanges } from '../../src/engine/expand.ts';
import { listChapterSteps, type Step } from '../../src/model/step.ts';
import { ensureBootstrapped } from '../../src/steps/bootstrap.ts';
import { createLocalGuest } from './local-guest.ts';

/** Creates guests whose commands really run, on this machine. */
function createGuests() {
  const directory = mkdtempSync(join(tmpdir(), 'lab-bootstrap-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const log = join(directory, 'log');
  const on = (name: string) => createLocalGuest(join(directory, name));
  return {
    /** Returns a command that logs a word. */
    say: (word: string) => `echo ${word} >> ${log}`,
    said: () => (existsSync(log) ? readFileSync(log, 'utf8').trim().split('\n') : []),
    /** Applies the step, and returns its notices. */
    up: async (commands: readonly string[], guests: readonly [string, ...string[]] = ['a', 'b']) => {
      const lab = filterLabToNodes(parseLab(`guests: [${guests.join()}]`, 'lab.yaml'));
      const changes = await ensureBootstrapped(lab, commands).plan({ host: on(guests[0]), on });
      for (const change of expandChanges(changes))
        await applyChange(change, on(('on' in change && change.on) || guests[0]), () => {});
      return changes.flatMap((change) => (change.is === 'wait' ? change.message : []));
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

  test.for<[string, string[], string[]]>([
    ['corrected', ['mkfs', 'sync', 'stop'], ['sync', 'stop']],
    ['removed', ['mkfs', 'stop'], ['stop']],
    ['corrected, along with an earlier one', ['mkfs-f', 'sync', 'stop'], ['sync', 'stop']],
    ['corrected, and another one is inserted at the start', ['new', 'mkfs', 'sync'], ['sync']],
  ])('resumes without repeating anything if the failed command is %s', async ([, edited, expected]) => {
    const { say, said, up } = createGuests();
    await expect(up([say('mkfs'), 'exit 3', say('stop')])).rejects.toThrow('exit code 3');

    await up(edited.map(say));

    expect(said()).toEqual(['mkfs', ...expected]);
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
