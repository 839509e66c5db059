import { createHash } from 'node:crypto';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { TerminalRunView } from '../../src/cli/reporters/terminal-view.ts';
import { createRunReporter } from '../../src/cli/reporters/index.ts';
import { formatElapsed } from '../../src/util/text.ts';
import type { EngineEvent } from '../../src/model/event.ts';
import {
  boot,
  chapters,
  clone,
  edit,
  failedRunEvents,
  createStepInfo,
  createOutlineEvent,
  dryRunEvents,
  runWithPassedTest,
  SECRET,
  createStepEvent,
  createUniformRun,
} from './sample-runs.ts';
import { createOutputCollector } from './screen.ts';
import { labCommand } from '../../src/model/hint.ts';

const digest = createHash('sha256').update(SECRET).digest('hex');

beforeEach(() => {
  vi.useFakeTimers();
});

afterEach(() => {
  vi.useRealTimers();
});

const defaultOptions = { json: false, colours: false, resume: labCommand('up', '--file', 'x.yaml') };

async function renderPlain(events: readonly EngineEvent[], colours = false) {
  const [stdout, stderr] = [createOutputCollector(), createOutputCollector()];
  const reporter = createRunReporter({ ...defaultOptions, stdout, stderr, colours });
  for (const event of events) reporter.emit(event);
  await reporter.end();
  return { stdout: stdout.text(), stderr: stderr.text() };
}

describe('plain', () => {
  it('shows a plan: every command, every diff, no secret', async () => {
    const { stdout, stderr } = await renderPlain(dryRunEvents);
    expect(stdout).toBe(`Lab lolcats on sandbox (dry run)

0 Before you begin
  ok       all 4 steps

4 The guests
  change   Clone the image for molly             dom0
           # clone
           $ cp --reflink=auto /guests/default.img '/guests/molly'\\''s.img'
           ! destroys the old image
           $ sh -s <<'EOF'
               set -e
               echo "hi"
           EOF
  change   Edit /etc/xen/molly                   dom0
           write /etc/xen/molly (mode 0644)
             --- /etc/xen/molly
             +++ /etc/xen/molly
             @@ -1,2 +1,2 @@
             -name = "Default"
             +name = "molly"
              x = 1
           write /etc/new (mode 0600)
             --- /dev/null
             +++ /etc/new
             @@ -0,0 +1,2 @@
             +a
             +\\u001b[31mb\\u0007
  change   Make the fencing key                  dom0
           write /etc/cluster/fence_xvm.key (mode 0600): secret, sha256 ${digest}

6 Boot
  pending  Start molly                           dom0   depends on 4.clone-molly
           planned changes (applied only if still needed):
           * wait for molly to boot
  pending  Start frederick                       dom0   depends on 4.clone-molly
  pending  Check that molly is who it should be  molly  depends on 6.boot-molly

7 The fencing host
  ok       all 4 steps

3 to change, 8 up to date, 3 pending, in 0.0 s; no changes were made
`);
    expect(stderr).toBe('');
  });

  it('after a failure, reports what was done, what failed and why, what remains and how to resume', async () => {
    const { stdout, stderr } = await renderPlain(failedRunEvents);
    expect(stdout).toBe(`Lab lolcats on sandbox

0 Before you begin
  ok       all 4 steps

4 The guests
  changed  Clone the image for molly             dom0   12.3 s
  changed  Edit /etc/xen/molly                   dom0   1.2 s
  ok       Make the fencing key                  dom0

6 Boot
  FAILED   Start molly                           dom0   on dom0: \`virsh start molly\` ended with exit code 1 · 63.0 s
  changed  Start frederick                       dom0   0.2 s
`);
    expect(stderr).toBe(`
Done: 3 changed, 5 up to date, in 0.0 s
Remaining: 5 steps
  6 Boot: Check that molly is who it should be
  7 The fencing host: Have conf; Have unit; Have service; Have list
Failed: Start molly, after 63.0 s (6.boot-molly)
  on dom0: \`virsh start molly\` ended with exit code 1
      error: no memory
      \\u0007last words
    console: Kernel panic
    console: not syncing
  Hint: free some memory
To resume: lab up --file x.yaml
`);
  });

  it('names the host of a failed step once', async () => {
    const corosync = createStepInfo('9', 'corosync-molly', 'Start corosync on molly', 'molly');
    const clusterChapters = [{ id: '9', title: 'The cluster', steps: [corosync] }];
    const { stderr } = await renderPlain([
      createOutlineEvent(false, clusterChapters),
      createStepEvent(corosync, 'failed'),
    ]);
    expect(stderr).toContain('Failed: Start corosync on molly (9.corosync-molly)\n');
  });

  it('ends with a single line on success', async () => {
    expect((await renderPlain(createUniformRun('met'))).stdout).toMatch(
      /\n\nnothing to do: 14 steps up to date, in 0\.0 s\n$/,
    );
    expect((await renderPlain(createUniformRun('change'))).stdout).toMatch(
      /\n\n14 changed, 0 up to date, in 0\.0 s\n$/,
    );
  });

  it('reports a run that aborted without a summary', async () => {
    const { stdout, stderr } = await renderPlain([createOutlineEvent(), createStepEvent(clone, 'change')]);
    expect(stdout).toMatch(/changed {2}Clone the image for molly/);
    expect(stderr).toMatch(/Remaining: 13 steps\n {2}0 Before you begin: 4 steps\n[^]*\nInterrupted\.\n/);
  });

  it('prints nothing for a run that never started', async () => {
    expect(await renderPlain([])).toEqual({ stdout: '', stderr: '' });
  });

  it('prints no progress lines, however long a step takes', async () => {
    const stdout = createOutputCollector();
    const reporter = createRunReporter({ ...defaultOptions, stdout, stderr: stdout });
    reporter.emit(createOutlineEvent(false, chapters.slice(2)));
    reporter.emit({ event: 'started', ...boot });
    for (const message of ['no ARP reply', 'SSH connection refused']) {
      reporter.emit({ event: 'progress', id: boot.id, message, timeoutMs: 540_000 });
      await vi.advanceTimersByTimeAsync(40_000);
    }
    reporter.emit(createStepEvent(boot, 'change', { ms: 80_000 }));
    expect(stdout.text()).toBe(`Lab lolcats on sandbox

6 Boot
  changed  Start molly                           dom0   80.0 s
`);
    await reporter.end();
  });

  it('prints each chapter once and in order, whatever order the steps finish in', async () => {
    const steps = createUniformRun('change').filter(({ event }) => event === 'step');
    const inOrder = await renderPlain([createOutlineEvent(), ...steps]);
    expect(await renderPlain([createOutlineEvent(), ...steps.toReversed()])).toEqual(inOrder);
    expect(inOrder.stdout.match(/^\d(?= )/gm)).toEqual(['0', '4', '6', '7']);
  });

  it('reports a successful test step as passed, not as changed', async () => {
    expect((await renderPlain(runWithPassedTest)).stdout).toBe(`Lab lolcats on sandbox

8 Fence test
  ok       Check the key     dom0
  changed  Start the daemon  dom0
  passed   Test fencing      dom0  molly can fence frederick

1 changed, 1 passed, 1 up to date, in 0.0 s
`);
  });

  it('uses colour only on a terminal, with the same text', async () => {
    const coloured = (await renderPlain(dryRunEvents, true)).stdout;
    expect(coloured).toContain('\x1b[31m');
    // eslint-disable-next-line no-control-regex -- colour codes start with ESC
    expect(coloured.replace(/\x1b\[\d+m/g, '')).toBe((await renderPlain(dryRunEvents)).stdout);
  });
});

describe('json', () => {
  async function renderJson(events: readonly EngineEvent[]): Promise<Record<string, unknown>[]> {
    const [stdout, stderr] = [createOutputCollector(), createOutputCollector()];
    const reporter = createRunReporter({ ...defaultOptions, json: true, stdout, stderr });
    for (const event of events) reporter.emit(event);
    await reporter.end();
    expect(stderr.text()).toBe('');
    return stdout
      .text()
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as Record<string, unknown>);
  }

  it('prints only one line per step and a summary', async () => {
    const reported = await renderJson(failedRunEvents);
    expect(reported.map(({ event }) => event)).toEqual([...Array(14).fill('step'), 'summary']);
    expect(reported[0]).toEqual({
      event: 'step',
      id: '0.dom0',
      chapter: '0',
      host: 'dom0',
      verdict: 'met',
      changes: [],
      ms: 3,
      title: 'Have dom0',
    });
    expect(reported.find(({ verdict }) => verdict === 'failed')).toMatchObject({
      error: { name: 'CommandFailedError', message: expect.stringContaining('exit code 1'), hint: 'free some memory' },
    });
    expect(reported.at(-1)).toEqual({ event: 'summary', met: 5, changed: 3, later: 5, failed: 1 });
  });

  it('includes the full changes', async () => {
    const changes = (await renderJson(dryRunEvents)).flatMap((line) => (line.changes as unknown[] | undefined) ?? []);
    expect(changes).toEqual([
      {
        is: 'command',
        argv: ['cp', '--reflink=auto', '/guests/default.img', "/guests/molly's.img"],
        why: 'clone',
        destroys: 'the old image',
      },
      { is: 'command', argv: ['sh', '-s'], input: 'set -e\necho "hi"\n' },
      {
        is: 'file',
        path: '/etc/xen/molly',
        mode: '0644',
        sha256: createHash('sha256').update('name = "molly"\nx = 1\n').digest('hex'),
        diff: '--- /etc/xen/molly\n+++ /etc/xen/molly\n@@ -1,2 +1,2 @@\n-name = "Default"\n+name = "molly"\n x = 1\n',
      },
      expect.objectContaining({ path: '/etc/new', mode: '0600' }),
      { is: 'file', path: '/etc/cluster/fence_xvm.key', mode: '0600', sha256: digest, secret: true },
      { is: 'act', message: 'wait for molly to boot' },
    ]);
  });
});

it('no reporter shows a byte of a secret', async () => {
  const stdout = createOutputCollector();
  const json = createRunReporter({ ...defaultOptions, json: true, stdout, stderr: stdout });
  for (const event of dryRunEvents) json.emit(event);
  for (const text of [stdout.text(), (await renderPlain(dryRunEvents)).stdout]) {
    expect(text).toContain(digest);
    expect(text).not.toMatch(/horse|battery/);
  }
});

it('shows binary content as a digest and identifies mode-only changes', async () => {
  const bytes = Uint8Array.of(0xff, 0, 1);
  const { stdout } = await renderPlain([
    createOutlineEvent(true),
    createStepEvent(clone, 'change', { changes: [{ is: 'file', path: '/a', mode: 0o644, after: bytes }] }),
    createStepEvent(edit, 'change', {
      changes: [{ is: 'file', path: '/b', mode: 0o600, before: UNCHANGED_CONTENT, after: UNCHANGED_CONTENT }],
    }),
  ]);
  expect(stdout).toMatch(/write \/a \(mode 0644\): 3 bytes of binary data, sha256 [0-9a-f]{64}\n/);
  expect(stdout).toContain('write /b (mode 0600): content unchanged\n');
});

const UNCHANGED_CONTENT = new TextEncoder().encode('same\n');

it('selects the reporter: JSON takes precedence, and pipes use plain output', async () => {
  const render = async (options: { json?: boolean; TerminalView?: typeof TerminalRunView }) => {
    const stdout = createOutputCollector();
    const reporter = createRunReporter({ ...defaultOptions, ...options, stdout, stderr: stdout });
    reporter.emit(createOutlineEvent(false, chapters.slice(0, 0)));
    await reporter.end();
    return stdout.text();
  };
  expect(await render({})).toBe('Lab lolcats on sandbox\n\nnothing to do: 0 steps up to date, in 0.0 s\n');
  expect(await render({ TerminalView: TerminalRunView, json: true })).toBe('');
});

it('formats human-readable durations', () => {
  expect([40, 12_345, 99_949, 100_000, 192_000, 3_720_000].map(formatElapsed)).toEqual([
    '0.0 s',
    '12.3 s',
    '99.9 s',
    '1 min 40 s',
    '3 min 12 s',
    '1 h 2 min',
  ]);
});
