import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { buildRecipeChapters } from '../../recipes/index.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { describeChange } from '../../src/model/change.ts';
import { createDryRunHost, redHatSeed } from './dry-run-host.ts';

/* The dry run must show each change of the real run, in the same step. */

test('the cookbook lab’s dry run shows changes inside disks and guests that do not exist yet', async () => {
  const { run } = await createDryRunHost(redHatSeed);

  const { planned, notShown } = await run(readFileSync('examples/document.yaml', 'utf8'));

  expect(notShown).toEqual([]);
  expect(planned('5.disk-molly').map(describeChange)).toEqual(
    expect.arrayContaining([
      expect.stringMatching(/^remove .*\/etc\/udev\/rules.d\/70-persistent-net.rules.* if present$/),
      'prevent cman, clvmd, gfs2, rgmanager, qdiskd, NetworkManager from starting at boot',
    ]),
  );
  expect(planned('10.fstab-molly').map(describeChange)).toContain(
    'ensure /etc/fstab contains: /dev/xvdc /shared gfs2 defaults,noatime,nodiratime 0 0',
  );
});

/** Steps on a new guest that only check, wait or repair an already running cluster. */
const exemptSteps = [
  /^6\.verify-/,
  /^9\.(packages|nodes|sbd-watches|fencer)-/,
  /^9\.(version|journals|members|quorate|quorum-votes|controller|online(-\d+)?|former|fencing-started)$/,
  /^10\.(journals|mounted)$/,
  /^11\.cluster$/,
];

// This also covers labs that the simulator cannot run.
test.each([
  ['the cookbook’s lab', readFileSync('examples/document.yaml', 'utf8')],
  ['containers', 'hypervisor: container\nguests: {a: {}, b: {}}\nsetup: {run: [date]}'],
  ['fence devices', 'hypervisor: kvm\nguests: {a: {}, b: {}}\nfencing: {device: [ipmi, sbd]}'],
  ['a large cluster', `hypervisor: kvm\nguests: {${Array.from({ length: 20 }, (_, n) => `n${String(n)}: {}`).join()}}`],
])('with %s, every step that modifies a new guest declares its expected changes', (_, text) => {
  const lab = parseLab(text, 'lab.yaml');
  const steps = buildRecipeChapters(lab).flatMap(({ steps }) => steps.filter((node) => 'plan' in node));

  const undeclared = steps.filter(
    ({ on, expectedChanges = [] }) => lab.guests.some(({ name }) => name === on) && expectedChanges.length === 0,
  );

  expect(undeclared.map(({ id }) => id).filter((id) => !exemptSteps.some((pattern) => pattern.test(id)))).toEqual([]);
});
