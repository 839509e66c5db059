import { cpSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { stringify } from 'yaml';
import { runLab } from '../cli/in-process.ts';
import { createTempDirectory } from '../cli/process.ts';
import { labEdits, needsRealGuests, simulatedConfigs } from '../sequences/edits.ts';
import { listUnplannedSteps, parseStepRecords } from '../sequences/output.ts';
import { copyFixture } from '../shared-fixtures.ts';
import { buildLabConfig, type LabConfig as Config } from './lab-files.ts';

/*
 * The dry run is a contract: if it passes, `lab up` does what it showed and converges. Otherwise both refuse for the
 * same reason, before any change, and print a command that works.
 *
 * LAB_TEST_SEQUENCES=1-1000 selects the sequences to run. The seed is fixed, so a number identifies a sequence.
 */

const baseConfigs: Readonly<Record<string, Config>> = { pacemaker: simulatedConfigs.xl, cman: simulatedConfigs.xm };

/** How a lab reaches each initial state. The interrupted runs stop at different chapters. */
const initialStates: Readonly<Record<string, { readonly failAt?: number; readonly stops?: true }>> = {
  running: {},
  stopped: { stops: true },
  'half-built (30 changes)': { failAt: 30 },
  'half-built (60 changes)': { failAt: 60 },
};

const onSimulator = ['--host', 'simulated:world'];
const writeConfig = (cwd: string, config: Config) => writeFileSync(join(cwd, 'lab.yaml'), stringify(config));

async function runUp(cwd: string, ...flags: readonly string[]) {
  const { code, stdout, stderr } = await runLab(['up', '--json', '--yes', ...flags, ...onSimulator], { cwd });
  const steps = parseStepRecords(stdout);
  const errors = steps.flatMap(({ error }) => error ?? []);
  const reasons = code === 0 || errors.length > 0 ? errors.map(({ message }) => message) : [stderr];
  const changed = steps.filter(({ verdict }) => verdict === 'change');
  return { code, steps, changed: changed.map(({ id }) => id), reasons, errors };
}

async function createLab(stack: string, state: string): Promise<string> {
  const build = async (cwd: string) => {
    const { failAt, stops } = initialStates[state] ?? {};
    cpSync('examples/resource-agent', cwd, { recursive: true });
    cpSync('examples/fence-agent/fence_mine', join(cwd, 'fence_mine'));
    writeConfig(cwd, baseConfigs[stack] ?? {});
    const up = await runLab(['up', ...onSimulator], { cwd, LAB_INTERRUPT: failAt ? `fail:${failAt}` : undefined });
    expect(up.code, up.stderr).toBe(failAt ? 1 : 0);
    if (stops) expect((await runLab(['down', ...onSimulator], { cwd })).code).toBe(0);
  };
  const cwd = createTempDirectory();
  await copyFixture(`${state} ${stack} lab`, build, cwd);
  // The copy now belongs to this directory.
  const creatorFile = join(cwd, 'world/dom0/var/lib/cluster-lab/lolcats/made-by');
  writeFileSync(creatorFile, readFileSync(creatorFile, 'utf8').replace(/ in .*/, ` in ${realpathSync(cwd)}`));
  return cwd;
}

type UpResult = Awaited<ReturnType<typeof runUp>>;

async function expectPlanApplied(cwd: string, plan: UpResult): Promise<void> {
  const run = await runUp(cwd);
  expect(run.reasons, 'the dry run passed, so lab up must too').toEqual([]);

  expect(listUnplannedSteps(plan.steps, run.steps), 'steps whose changes the dry run did not show').toEqual([]);
  const { reasons, changed } = await runUp(cwd);
  expect([...reasons, ...changed], 'a second run must change nothing').toEqual([]);
}

async function expectSameRefusal(cwd: string, plan: UpResult): Promise<UpResult> {
  const run = await runUp(cwd);
  expect({ code: run.code, changed: run.changed }, `the dry run refused: ${plan.reasons[0]}`).toEqual({
    code: plan.code,
    changed: [],
  });
  expect(plan.reasons).toEqual(expect.arrayContaining(run.reasons));
  return run;
}

/** Applies one edit and checks the contract. Returns the configuration that the lab has afterwards. */
async function applyEdit(cwd: string, config: Config, edit: Config): Promise<Config> {
  const edited = buildLabConfig(edit, config);
  writeConfig(cwd, config);
  const planBefore = await runUp(cwd, '--dry-run');
  writeConfig(cwd, edited);
  let plan = await runUp(cwd, '--dry-run');

  if (plan.code !== 0) {
    const refusal = await expectSameRefusal(cwd, plan);
    writeConfig(cwd, config);
    expect(await runUp(cwd, '--dry-run'), 'after reverting').toMatchObject({ code: 0, changed: planBefore.changed });

    // Other refusals ask for a different lab.yaml, or for something on the host, such as a missing block device.
    const [, first, second] = /: lab ((?:down|destroy) .*) && lab (up.*)$/m.exec(refusal.errors[0]?.hint ?? '') ?? [];
    if (first === undefined) return config;
    expect(second).toBe(`up ${onSimulator.join(' ')}`);
    writeConfig(cwd, edited);
    const hinted = await runLab([...first.split(' '), ...(first.startsWith('destroy') ? ['--yes'] : [])], { cwd });
    expect(hinted.code, hinted.stderr).toBe(0);
    plan = await runUp(cwd, '--dry-run');
    expect(plan.reasons, `after lab ${first}`).toEqual([]);
  }

  if (needsRealGuests(edited)) return config;
  await expectPlanApplied(cwd, plan);
  return edited;
}

const sequence = fc.record({
  stack: fc.constantFrom(...Object.keys(baseConfigs)),
  state: fc.constantFrom(...Object.keys(initialStates)),
  edits: fc.array(fc.constantFrom(...labEdits), { minLength: 1, maxLength: 3 }),
});

const [firstNumber = 1, lastNumber = firstNumber] = (process.env.LAB_TEST_SEQUENCES ?? '1-6').split('-').map(Number);
const sequences = (await fc.sample(fc.noBias(sequence), { seed: 1, numRuns: lastNumber }))
  .map((drawn, index) => [index + 1, JSON.stringify(drawn), drawn] as const)
  .slice(firstNumber - 1);

test.each(sequences)('sequence %i keeps the contract: %s', async (_number, _title, drawn) => {
  const cwd = await createLab(drawn.stack, drawn.state);
  let config = baseConfigs[drawn.stack] ?? {};

  for (const edit of drawn.edits) config = await applyEdit(cwd, config, edit);
});

test.each([{ 'fencing.address': '225.0.0.13' }, { 'fencing.port': 1230 }, { 'fencing.key': '/etc/cluster/dogs.key' }])(
  "a stopped cluster's CIB files are updated before it starts: %j",
  async (edit) => {
    const cwd = await createLab('pacemaker', 'stopped');
    writeConfig(cwd, buildLabConfig(edit, simulatedConfigs.xl));

    const { reasons, changed } = await runUp(cwd);

    expect(reasons).toEqual([]);
    expect(changed).toContain('9.daemon-settings');
    expect(changed).not.toContain('9.fencing');
  },
);
