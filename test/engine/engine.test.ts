import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { applyChange } from '../../src/engine/apply.ts';
import { executeDryRun, executeRun } from '../../src/engine/scheduler.ts';
import { type Change, command, file, wait } from '../../src/model/change.ts';
import { CommandFailedError, readIfReachable, getErrorMessage, RefusedError } from '../../src/model/errors.ts';
import type { Host } from '../../src/model/host.ts';
import type { Step, Task } from '../../src/model/step.ts';
import { createEngineHarness, createFakeStep } from './harness.ts';

const decode = (bytes: Uint8Array | undefined) => bytes && Buffer.from(bytes).toString();

const packages = Array.from({ length: 200 }, (_, n) => `package${n}`);

test.each([
  [
    'its purpose, if it has one',
    command(['mmdebstrap', ...packages], { why: 'mmdebstrap into X' }),
    'mmdebstrap into X',
  ],
  ['a truncated command line', command(['mmdebstrap', ...packages]), /^mmdebstrap package0 .{150,200}…$/],
  ['its first line', command(['sh', '-c', 'cd /guests\nrm -f a.img']), 'sh -c cd /guests …'],
])('messages about a command show %s', async (_, change, expected) => {
  const messages: string[] = [];
  const { options } = createEngineHarness([]);
  const run = async () => ({ argv: ['x'], ending: 'exited', code: 25, stdout: '', stderr: 'E: no such package\n' });
  const host = { ...options.hosts.host('dom0'), run } as unknown as Host;
  const failed = applyChange(change, host, (description) => messages.push(description));
  const message = await failed.then(String, getErrorMessage);
  const [, reported] = /^command failed on \w+ with exit code 25: (.*)\n {4}E: no such package$/.exec(message) ?? [];
  expect([reported, ...messages]).toEqual([expect.stringMatching(expected), reported]);
});

/** Creates a step whose file contains its dependencies' files, which reveals the execution order. */
function createChainedStep(id: string, dependencies: readonly Step<Task>[]): Step<Task> {
  return createFakeStep(id, dependencies, async ({ host }) => {
    const parts = await Promise.all(
      dependencies.map(async ({ id: other }) => decode(await host.readFile(other)) ?? '?'),
    );
    const desired = `${id}(${parts.join(',')})`;
    return decode(await host.readFile(id)) === desired ? [] : [file(id, 0o644, desired)];
  });
}

/** Random graphs of such steps. Each step depends on some of the earlier ones. */
const graphs = fc
  .array(fc.array(fc.nat({ max: 20 }), { maxLength: 3 }), { minLength: 1, maxLength: 12 })
  .map((rows) => {
    const graph: Step<Task>[] = [];
    for (const [n, picks] of rows.entries()) {
      const dependencies =
        n === 0 ? [] : [...new Set(picks.map((pick) => pick % n))].map((index) => graph[index] as Step<Task>);
      graph.push(createChainedStep(`s${n}`, dependencies));
    }
    return graph;
  });

test('up applies every step in dependency order, and a second run changes nothing', async () => {
  await fc.assert(
    fc.property(graphs, async (graph) => {
      const first = createEngineHarness(graph);
      expect(await executeRun(first.options)).toMatchObject({ changed: graph.length, failed: 0 });
      const second = createEngineHarness(graph, first.files);
      expect(await executeRun(second.options)).toMatchObject({ met: graph.length, changed: 0 });
      expect(second.writes).toEqual([]);
    }),
    { numRuns: 60 },
  );
});

test('a step waits for earlier steps even if a chapter between them is skipped', async () => {
  let done = false;
  const act = async () => {
    await new Promise((wake) => setTimeout(wake, 5));
    done = true;
  };
  const first = createFakeStep('first', [], async () => (done ? [] : [{ is: 'act', message: 'first', act }]));
  const skipped = createFakeStep('not run', [first], async () => []);
  const last = createFakeStep('last', [skipped], async () => []);
  const { options, steps } = createEngineHarness([first, last]);
  await executeRun(options);
  expect(steps.map(({ id }) => id)).toEqual(['first', 'last']);
});

test('a dry run writes nothing and shows the bytes that up writes, even for interdependent files', async () => {
  await fc.assert(
    fc.property(graphs, fc.nat({ max: 11 }), async (graph, existingCount) => {
      // A partly provisioned world: the first few files exist, and one of them is corrupt.
      const complete = createEngineHarness(graph);
      await executeRun(complete.options);
      const partialFiles = new Map([...complete.files].slice(0, existingCount));
      if (partialFiles.size > 0) partialFiles.set('s0', 'spoilt');
      const plan = createEngineHarness(graph, new Map(partialFiles));
      await executeDryRun(plan.options);
      expect(plan.files).toEqual(partialFiles);
      const realRun = createEngineHarness(graph, new Map(partialFiles));
      await executeRun(realRun.options);
      const listContents = (changes: readonly Change[]) =>
        changes.map((change) => (change.is === 'file' ? Buffer.from(change.after).toString() : ''));
      const plannedBytes = new Map(plan.steps.map(({ id, changes }) => [id, listContents(changes)]));
      for (const { id, changes } of realRun.steps) expect(plannedBytes.get(id)).toEqual(listContents(changes));
      expect(realRun.files).toEqual(complete.files);
    }),
    { numRuns: 60 },
  );
});

test('a step that never converges fails with its hint and the observed state', async () => {
  const never = createFakeStep('never', [], async () => [file('x', 0o644, String(Math.random()))], {
    waitPolicy: { timeoutMs: 20, hint: 'look at x', diagnose: async () => ['the last line'] },
  });
  const { options, steps } = createEngineHarness([never]);
  await executeRun(options);
  expect(steps[0]).toMatchObject({
    verdict: 'failed',
    failure: { name: 'StepTimeoutError', hint: 'look at x', detail: ['the last line'] },
  });
});

test.each([
  [undefined, 'look at x'],
  ['the disk is full', 'the disk is full\nlook at x'],
])('a command that keeps failing is reported with the step’s hint; command hint: %s', async (commandHint, hint) => {
  const act = async () => {
    throw new CommandFailedError({
      host: 'dom0',
      argv: ['start', 'x'],
      code: 1,
      stderr: '',
      ...(commandHint && { hint: commandHint }),
    });
  };
  const failing = createFakeStep('failing', [], async () => [{ is: 'act', message: 'start x', act }], {
    waitPolicy: { timeoutMs: 20, hint: 'look at x' },
  });
  const { options, steps } = createEngineHarness([failing]);
  await executeRun(options);
  expect(steps[0]?.failure).toMatchObject({ name: 'CommandFailedError', hint });
});

test.each([
  ['as often as the step allows', 2, 'change'],
  ['but not beyond the retry limit', 3, 'failed'],
] as const)('a change that is undone during the wait is reapplied, %s', async (_, undoCount, verdict) => {
  const files = new Map<string, string>();
  let checkCount = 0;
  const restarted = createFakeStep(
    'restarted',
    [],
    async () => {
      if (!files.has('config')) return [file('config', 0o644, '')];
      if (checkCount++ < undoCount) files.delete('config');
      return files.has('config') ? [] : [file('config', 0o644, '')];
    },
    { waitPolicy: { timeoutMs: 200, maxRetries: 2, hint: 'look' } },
  );
  const { options, steps, writes } = createEngineHarness([restarted], files);
  await executeRun(options);
  expect(steps[0]).toMatchObject({ verdict });
  expect(writes).toHaveLength(3);
});

test('an aborted wait reports the problem that its step has named', async () => {
  const retry = [file('cleanup', 0o644, ''), wait('named_start_0 on ns1: failed')];
  const started = createFakeStep('started', [], async () => retry, {
    waitPolicy: { timeoutMs: 600_000, mustKeepRunning: true },
  });
  const { options, steps } = createEngineHarness([started]);

  await executeRun(options);

  expect(steps[0]).toMatchObject({ verdict: 'failed', failure: { message: 'named_start_0 on ns1: failed' } });
});

test('a wait is aborted when something that must keep running has stopped', async () => {
  const started = createFakeStep('started', [], async () => [file('pid', 0o644, '')], {
    waitPolicy: {
      timeoutMs: 600_000,
      maxRetries: 1,
      mustKeepRunning: true,
      hint: 'look',
      diagnose: async () => ['Panic on CPU 0'],
    },
  });
  const { options, steps, writes } = createEngineHarness([started]);
  await executeRun(options);
  expect(writes).toHaveLength(2);
  expect(steps[0]).toMatchObject({
    verdict: 'failed',
    failure: {
      message: expect.stringMatching(/^the process started by this step exited unexpectedly after \d+ s$/),
      detail: ['Panic on CPU 0'],
    },
  });
});

test('a step that needs a host is pending, and the plan identifies the provider', async () => {
  const boot = createFakeStep(
    'boot',
    [],
    async ({ host }) => ((await host.stat('up')) ? [] : [file('up', 0o644, '')]),
    {
      provides: 'molly',
    },
  );
  const inside = createFakeStep('inside', [boot], async ({ host }) => ((await host.stat('up')) ? [] : []), {
    on: 'molly',
  });
  const { options, steps } = createEngineHarness([boot, inside]);
  await executeDryRun(options);
  expect(steps).toMatchObject([{ verdict: 'change' }, { verdict: 'pending', waitsFor: 'boot' }]);
});

test('a refusal caused by an existing host applies to every read, even before the provider runs', async () => {
  const files = new Map([['up', '']]);
  const refusing = createFakeStep('refuses', [], async (readers) => {
    await readers.host.stat('up');
    const stat = await readers
      .on('molly')
      .stat('up')
      .catch(() => undefined);
    if (stat) throw new RefusedError('molly does not allow it', 'lab down');
    return [];
  });
  const boot = createFakeStep(
    'boot',
    [],
    async (readers) => {
      await readers.on('molly').stat('up');
      return [];
    },
    { provides: 'molly' },
  );
  // Without this, the plan would check only once.
  const missing = createFakeStep('missing', [refusing, boot], async () => [file('other', 0o644, '')]);
  const { options, steps, writes } = createEngineHarness([refusing, boot, missing], files);
  await executeRun(options);
  expect(steps.map(({ id, verdict }) => [id, verdict])).toContainEqual(['refuses', 'failed']);
  expect(writes).toEqual([]);
});

test('the first step of a plan may read a running host that a later step starts', async () => {
  const early = createFakeStep('early', [], async ({ on }) => {
    const stat = await readIfReachable(() => on('molly').stat('up'));
    return stat ? [file('seen', 0o644, '')] : [];
  });
  const boot = createFakeStep('boot', [early], async () => [], { provides: 'molly' });
  const { options, steps } = createEngineHarness([early, boot], new Map([['up', '']]));
  await executeDryRun(options);
  expect(steps).toMatchObject([{ verdict: 'change' }, { verdict: 'met' }]);
});

test('a step receives read-only hosts, which reject commands that may write', async () => {
  let keys: readonly string[] = [];
  const probe = createFakeStep('curious', [], async ({ host }) => {
    keys = Object.keys(host);
    return [];
  });
  await executeDryRun(createEngineHarness([probe]).options);
  expect(keys).not.toContain('run');
  expect(keys).not.toContain('writeFile');
});

test.each([
  [true, 'again'],
  [undefined, 'gone'],
] as const)(
  'a step that invalidates the plan (%s) causes all later steps to be rechecked',
  async (invalidatesPlan, expectedContent) => {
    const files = new Map([['guest', 'still there']]);
    // The first step destroys what the last one has found. The step between them has nothing to do.
    const act = async () => void files.set('done', '').set('guest', 'gone');
    const first = createFakeStep(
      'first',
      [],
      async () => (files.has('done') ? [] : [{ is: 'act', message: 'end', act }]),
      {
        invalidatesPlan,
      },
    );
    const between = createFakeStep('between', [first], async () => []);
    const last = createFakeStep('last', [between], async ({ host }) =>
      decode(await host.readFile('guest')) === 'gone' ? [file('guest', 0o644, 'again')] : [],
    );
    const { options } = createEngineHarness([first, between, last], files);
    expect(await executeRun(options)).toMatchObject({ failed: 0 });
    expect(files.get('guest')).toBe(expectedContent);
  },
);
