import { expect, test } from 'vitest';
import type { DryRunPlan } from '../../src/cli/dry-run/plan.ts';
import { expandChanges } from '../../src/engine/expand.ts';
import { $, type Change, command, placeholderChange, file } from '../../src/model/change.ts';
import type { StepEvent } from '../../src/model/event.ts';
import { buildPlan, renderPlan } from './dry-run-plans.ts';

/* Dry-run output is a pure function of the plan. */

function buildSingleStepPlan(...changes: readonly Change[]): DryRunPlan {
  const step = { event: 'step', id: '1.a', chapter: '1', title: 'A', host: 'dom0', ms: 0 } as const;
  return buildPlan([{ ...step, verdict: 'change', changes: expandChanges(changes) }]);
}

const noModificationsClaim = 'Nothing will be modified, stopped or removed.';

test.each<[string, Change, RegExp]>([
  ['an edit', file('/etc/hosts', 0o644, 'new\n', Buffer.from('old\n')), /-old\n +\+new[^]*changed +\/etc\/hosts/],
  [
    'a root filesystem on a logical volume',
    command(['tune2fs', '/dev/vg/a'], { creates: '/dev/vg/a' }),
    /changed +\/dev\/vg\/a/,
  ],
  [
    'a redefined domain',
    command(['virsh', 'define'], { input: 'b\n', before: 'a\n', creates: 'molly' }),
    /\$ virsh define[^]*changed +molly/,
  ],
  ['a mode change', $`chmod 0600 /etc/key`, /changed +\/etc\/key/],
  ['a removal', $`rm -f /etc/note`, /removed +\/etc\/note/],
  [
    'a destructive change',
    command(['xl', 'destroy', 'a'], { destroys: 'what runs in a' }),
    /destroyed +what runs in a/,
  ],
  ['a service stop', $`systemctl stop libvirtd`, /stops +libvirtd/],
  ['a service restart', $`systemctl restart libvirtd`, /restarts +libvirtd/],
  ['an unclassified command', $`ip link set dev br0 down`, /unknown +1 command above may modify existing state/],
  ['an unclassified action', placeholderChange('something'), /unknown +1 command/],
])('with %s, the summary does not claim that nothing is modified', (_, change, expected) => {
  const screen = renderPlan(buildSingleStepPlan(change));

  expect(screen).toMatch(expected);
  expect(screen).not.toContain(noModificationsClaim);
});

test('the summary lists every package, and reports none only if there are none', () => {
  const screen = renderPlan(buildSingleStepPlan(command(['apt-get', 'install', 'zstd'], { installs: ['zstd'] })));

  expect(screen).toMatch(/packages +zstd/);
  expect(screen).not.toContain('No package');
  expect(renderPlan(buildSingleStepPlan(file('/etc/new', 0o644, '')))).toContain(
    `No packages will be installed. ${noModificationsClaim}`,
  );
});

test('an unclassified command counts as potentially destructive', () => {
  expect(renderPlan(buildSingleStepPlan($`wipefs -a /dev/sdb`))).not.toContain('No data will be lost');
});

test('a stop followed by a start is shown as a service restart', () => {
  const screen = renderPlan(buildSingleStepPlan($`service cman stop`, $`service cman start`));

  expect(screen).toMatch(/On dom0:\n +restarts +cman\n/);
});

test('after a failure, the summary makes no guarantees', () => {
  const [step] = buildSingleStepPlan(file('/etc/new', 0o644, '')).steps as [StepEvent];

  const screen = renderPlan(
    buildPlan([step, { ...step, id: '9.b', chapter: '9', title: 'Check it', verdict: 'failed', changes: [] }]),
  );

  expect(screen).toContain('/etc/new');
  expect(screen).not.toContain(noModificationsClaim);
});

test("a diff uses git's colours", () => {
  const conf = (version: number) => `<cluster config_version="${version}">\n`;

  const screen = renderPlan(buildSingleStepPlan(file('/etc/cluster.conf', 0o640, conf(2), Buffer.from(conf(1)))), true);

  expect(screen).toContain('\x1b[31m  -<cluster config_version="1">');
  expect(screen).toContain('\x1b[32m  +<cluster config_version="2">');
});
