import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { buildRecipeChapters } from '../../recipes/index.ts';
import type { DryRunPlan } from '../../src/cli/dry-run/plan.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { expandChanges } from '../../src/engine/expand.ts';
import { $, type Change, command, placeholderChange, file } from '../../src/model/change.ts';
import type { StepEvent } from '../../src/model/event.ts';
import { SimulatedHosts, seedSimulatedHost } from '../../src/places/simulator/index.ts';
import { runTestChapters } from '../simulator/run-chapters.ts';
import { createTempDirectory } from './process.ts';
import { buildPlan, labDirectory, renderPlan } from './dry-run-plans.ts';

/* Dry-run output is a pure function of the plan. */

/** Plans a new lab on a simulated host. */
async function planNewLab(hypervisor: string, names: readonly string[], extraYaml: string): Promise<DryRunPlan> {
  const lab = parseLab(
    `hypervisor: ${hypervisor}\nguests: {${names.map((name) => `${name}: {memory: 128M}`).join()}}\n${extraYaml}`,
    'lab.yaml',
  );
  const directory = createTempDirectory();
  await seedSimulatedHost(directory, hypervisor === 'kvm' ? { kvm: true } : {});
  const hosts = new SimulatedHosts({ directory, guests: lab.guests, login: { key: '', knownHosts: '' }, bootTime: 40 });
  return buildPlan((await runTestChapters(hosts, buildRecipeChapters(lab), { dry: true })).steps, lab.guests);
}

const marker = 'zebra';
const alwaysShownChanges: readonly Change[] = [
  file(`${labDirectory}/domains/${marker}`, 0o644, 'new\n', Buffer.from('old\n')),
  file('/etc/hosts', 0o644, `${marker}\n`, Buffer.from('old\n')),
  command(['rm', '-rf', `${labDirectory}/x`], { destroys: marker }),
  command(['sh', '-c', `${'true; '.repeat(60)}install ${marker}`], { installs: [marker] }),
  $`systemctl stop ${marker}`,
  $`service ${marker} start`,
  command(['virsh', 'define', '/dev/stdin'], { input: `${marker}\n`, before: 'old\n' }),
];
/** Changes outside the lab directory. Only the sandbox chapter may collapse them. */
const externalChanges: readonly Change[] = [
  file(`/etc/${marker}`, 0o644, ''),
  file(`${labDirectory}/../../${marker}`, 0o644, ''),
  $`cp ${labDirectory}/key /etc/${marker}`,
  $`mv /etc/${marker} ${labDirectory}/x`,
  $`${marker} ${labDirectory}/x`,
  placeholderChange(marker),
  { is: 'new', path: `/guests/${marker}`, lab: 'lolcats', write: (path) => [$`touch ${path}`] },
];
const labDirectoryChanges: readonly Change[] = [
  file(`${labDirectory}/${marker}`, 0o644, ''),
  $`rm -f ${labDirectory}/${marker}`,
];

const parseHiddenCount = (screen: string) => Number(/^Not shown: (\d+)/m.exec(screen)?.[1] ?? 0);

const labs = fc.tuple(
  fc.constantFrom('xen', 'kvm'),
  fc.uniqueArray(fc.constantFrom('molly', 'a', 'b', 'db1', 'db10', 'etc', 'a-very-long-name'), {
    minLength: 1,
    maxLength: 6,
  }),
  fc.constantFrom('', 'cluster: {stack: none}', 'setup: {packages: [zstd], run: [date]}'),
);

test.each(await fc.sample(labs, { seed: 1, numRuns: 5 }))(
  'in any state of a lab with %s and %j, every additional change is printed or counted',
  async (hypervisor, names, extraYaml) => {
    const initialPlan = await planNewLab(hypervisor, names, extraYaml);
    const { length } = initialPlan.steps;
    const states = fc.array(fc.boolean(), { minLength: length, maxLength: length });
    const changes = fc.constantFrom(...alwaysShownChanges, ...externalChanges, ...labDirectoryChanges);

    await fc.assert(
      fc.property(states, fc.nat(length - 1), changes, fc.boolean(), (isDone, index, change, inSandbox) => {
        const steps = initialPlan.steps
          .map((step, n): StepEvent => (isDone[n] && n !== index ? { ...step, verdict: 'met', changes: [] } : step))
          .map((step, n): StepEvent =>
            n === index ? { ...step, verdict: 'change', chapter: inSandbox ? 'sandbox' : step.chapter } : step,
          );
        const added = expandChanges([change]);
        const extendedSteps = steps.map((step, n) =>
          n === index ? { ...step, changes: [...step.changes, ...added] } : step,
        );

        const [before, after] = [
          renderPlan(buildPlan(steps, initialPlan.guests)),
          renderPlan(buildPlan(extendedSteps, initialPlan.guests)),
        ];

        const mayBeHidden = labDirectoryChanges.includes(change) || (inSandbox && externalChanges.includes(change));
        const [body = ''] = after.split(/^On .*:$/m);
        if (mayBeHidden) expect(parseHiddenCount(after) - parseHiddenCount(before)).toBe(added.length);
        else expect(body.replaceAll(/\s/g, '')).toContain(marker);
        expect(after.split('\n').filter((line) => line.length > 100)).toEqual([]);
      }),
      { numRuns: 40 },
    );
  },
);
