import { command, file } from '../../src/model/change.ts';
import type { EngineEvent, StepInfo, StepEvent } from '../../src/model/event.ts';

/* Engine events of sample runs. */

export function createStepInfo(chapter: string, name: string, title: string, host = 'dom0'): StepInfo {
  return { id: `${chapter}.${name}`, chapter, title, host };
}

const prerequisites = ['dom0', 'packages', 'bridge', 'budget'].map((name) => createStepInfo('0', name, `Have ${name}`));
export const clone = createStepInfo('4', 'clone-molly', 'Clone the image for molly');
export const edit = createStepInfo('4', 'domain-file-molly', 'Edit /etc/xen/molly');
const key = createStepInfo('4', 'key', 'Make the fencing key');
export const boot = createStepInfo('6', 'boot-molly', 'Start molly');
export const other = createStepInfo('6', 'boot-frederick', 'Start frederick');
const verify = createStepInfo('6', 'verify-molly', 'Check that molly is who it should be', 'molly');
const fenceDaemonSteps = ['conf', 'unit', 'service', 'list'].map((name) => createStepInfo('7', name, `Have ${name}`));

export const chapters = [
  { id: '0', title: 'Before you begin', steps: prerequisites },
  { id: '4', title: 'The guests', steps: [clone, edit, key] },
  { id: '6', title: 'Boot', steps: [boot, other, verify] },
  { id: '7', title: 'The fencing host', steps: fenceDaemonSteps },
];

export function createOutlineEvent(dryRun = false, runChapters = chapters): EngineEvent {
  const outlined = runChapters.map((chapter) => ({
    ...chapter,
    steps: chapter.steps.map((node) => ({ ...node, after: [] })),
  }));
  return { event: 'outline', lab: 'lolcats', where: 'sandbox', dryRun, chapters: outlined };
}

export function createStepEvent(
  info: StepInfo,
  verdict: StepEvent['verdict'],
  overrides: Partial<StepEvent> = {},
): EngineEvent {
  return { event: 'step', ...info, verdict, changes: [], ms: 3, ...overrides };
}

export const SECRET = 'correct horse battery staple';

export const dryRunEvents: readonly EngineEvent[] = [
  createOutlineEvent(true),
  ...prerequisites.map((info) => createStepEvent(info, 'met')),
  createStepEvent(clone, 'change', {
    changes: [
      command(['cp', '--reflink=auto', '/guests/default.img', "/guests/molly's.img"], {
        why: 'clone',
        destroys: 'the old image',
      }),
      command(['sh', '-s'], { input: 'set -e\necho "hi"\n' }),
    ],
  }),
  createStepEvent(edit, 'change', {
    changes: [
      file('/etc/xen/molly', 0o644, 'name = "molly"\nx = 1\n', Buffer.from('name = "Default"\nx = 1\n')),
      file('/etc/new', 0o600, 'a\n\x1b[31mb\x07\n'),
    ],
  }),
  createStepEvent(key, 'change', { changes: [{ ...file('/etc/cluster/fence_xvm.key', 0o600, SECRET), secret: true }] }),
  createStepEvent(boot, 'pending', {
    waitsFor: '4.clone-molly',
    changes: [{ is: 'act', message: 'wait for molly to boot', act: async () => {} }],
  }),
  createStepEvent(other, 'pending', { waitsFor: '4.clone-molly' }),
  createStepEvent(verify, 'pending', { waitsFor: '6.boot-molly' }),
  ...fenceDaemonSteps.map((info) => createStepEvent(info, 'met')),
  { event: 'summary', met: 8, changed: 3, later: 3, failed: 0 },
];

export const failedRunEvents: readonly EngineEvent[] = [
  createOutlineEvent(),
  ...prerequisites.flatMap((info): EngineEvent[] => [{ event: 'started', ...info }, createStepEvent(info, 'met')]),
  { event: 'started', ...clone },
  { event: 'started', ...boot },
  { event: 'progress', id: boot.id, message: 'no ARP reply', timeoutMs: 60_000 },
  createStepEvent(clone, 'change', { ms: 12_345 }),
  { event: 'started', ...edit },
  createStepEvent(edit, 'change', { ms: 1234 }),
  { event: 'started', ...key },
  createStepEvent(key, 'met'),
  { event: 'started', ...other },
  createStepEvent(boot, 'failed', {
    ms: 63_000,
    failure: {
      name: 'CommandFailedError',
      message:
        'on dom0: `virsh start molly` ended with exit code 1\n' +
        '    error: \x1b[31mno memory\x1b[0m\r\n' +
        '    \x07last words',
      hint: 'free some memory',
      detail: ['console: Kernel panic', 'console: not syncing'],
    },
  }),
  createStepEvent(other, 'change', { ms: 200 }),
  createStepEvent(verify, 'pending', { ms: 0 }),
  ...fenceDaemonSteps.map((info) => createStepEvent(info, 'pending', { ms: 0 })),
  { event: 'summary', met: 5, changed: 3, later: 5, failed: 1 },
];

const checkKey = createStepInfo('8', 'key', 'Check the key');
const startDaemon = createStepInfo('8', 'daemon', 'Start the daemon');
const testFencing = createStepInfo('8', 'test', 'Test fencing');

export const runWithPassedTest: readonly EngineEvent[] = [
  createOutlineEvent(false, [{ id: '8', title: 'Fence test', steps: [checkKey, startDaemon, testFencing] }]),
  createStepEvent(checkKey, 'met'),
  createStepEvent(startDaemon, 'change'),
  createStepEvent(testFencing, 'change', {
    evidence: { passed: true, message: 'molly can fence frederick', transcript: [] },
  }),
];

/** Builds a run in which every step has the same verdict. */
export function createUniformRun(verdict: 'met' | 'change', runChapters = chapters): readonly EngineEvent[] {
  const steps = runChapters.flatMap((chapter) => chapter.steps);
  const counts = { met: 0, changed: 0, later: 0, failed: 0 };
  return [
    createOutlineEvent(false, runChapters),
    ...steps.flatMap((info): EngineEvent[] => [{ event: 'started', ...info }, createStepEvent(info, verdict)]),
    { event: 'summary', ...counts, [verdict === 'met' ? 'met' : 'changed']: steps.length },
  ];
}
