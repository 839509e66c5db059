import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import type { FaultHistory } from '../../src/experiment/history/fault-history.ts';
import { summarizeHistory } from '../../src/experiment/report/wording/findings.ts';
import { CheckedLab } from '../../test/real/containers/checked-lab.ts';
import { FaultyLab } from '../../test/real/containers/faulty/faulty-lab.ts';
import { misconfigurations } from './misconfigurations.ts';
import { readPatchedSetup, readSetupFiles, setupMisconfigurations, setups } from './setups.ts';

/*
 * Regenerates the recordings that test/experiment/verdict/ replays by running `lab check` on real clusters.
 * If a lab does not produce its expected verdict, the old recording is kept and this tool fails.
 */

const histories = 'test/experiment/verdict/histories';

/** Saves the check's last history with the given verdict as VERDICT-NAME.json. */
function saveHistory(lab: CheckedLab, name: string, verdict: 'passed' | 'failed'): void {
  const faults = join(lab.directory, 'lab-report/check/faults');
  const texts = readdirSync(faults)
    .filter((file) => file.endsWith('.json'))
    .map((file) => readFileSync(join(faults, file), 'utf8'));
  const text = texts.findLast((json) => summarizeHistory(JSON.parse(json) as FaultHistory).verdict === verdict);
  if (text === undefined) throw new Error(`${faults} has no history with the verdict ${verdict}`);
  writeFileSync(join(histories, `${verdict}-${name}.json`), text);
}

/** Runs `work`, then destroys the lab. The reports are kept if `work` fails. */
async function runAndDestroy(lab: CheckedLab, work: () => Promise<void>): Promise<void> {
  await work().finally(() => lab.mustRun('destroy', '--yes'));
  rmSync(lab.directory, { recursive: true });
}

const createLab = (name: string) => new CheckedLab(name.replaceAll('-', '').slice(0, 15), '');

test.concurrent.for([...misconfigurations, ...setupMisconfigurations])(
  '$name',
  async ({ name, only, wrong, message }) => {
    const lab = createLab(name);
    lab.write(wrong);
    await runAndDestroy(lab, async () => {
      const { exitCode, all, findings } = await lab.check('--only', only, '--jobs', '1');

      expect(findings, all).toEqual(
        expect.arrayContaining(message.map((line) => expect.stringMatching(line) as string)),
      );
      expect(exitCode, all).toBe(message.some(({ source }) => source.startsWith('^failed')) ? 1 : 0);
      saveHistory(lab, name, 'failed');
    });
  },
);

const correctedLabs = misconfigurations.flatMap(({ right, ...rest }) => (right ? { ...rest, right } : []));

test.concurrent.for(correctedLabs)('without $name', async ({ name, only, right, message }) => {
  const lab = createLab(`no-${name}`);
  lab.write(right);
  await runAndDestroy(lab, async () => {
    const { exitCode, all, findings } = await lab.check('--only', only, '--jobs', '1');

    expect(findings.filter((line) => message.some((pattern) => pattern.test(line)))).toEqual([]);
    expect(exitCode, all).toBe(0);
    saveHistory(lab, `without-${name}`, 'passed');
  });
});

test.concurrent.for(setups)('the correct %s setup passes', async (name) => {
  const lab = createLab(`ok-${name}`);
  lab.write(readSetupFiles(name));
  await runAndDestroy(lab, async () => {
    const { exitCode, all, findings } = await lab.check('--jobs', '1');

    expect(exitCode, all).toBe(0);
    expect(findings.filter((line) => !line.includes('same finding')).length, all).toBeLessThanOrEqual(2);
    saveHistory(lab, name, 'passed');
  });
});

const casesDirectory = 'tools/record/cases';
const cases = readdirSync(casesDirectory).flatMap((name) => [
  { name, files: readSetupFiles(name, casesDirectory) },
  ...(existsSync(join(casesDirectory, name, 'fixed.patch'))
    ? [{ name: `${name}-fixed`, files: readPatchedSetup(name, 'fixed', casesDirectory) }]
    : []),
]);

// recordings.test.ts has the expected findings, so run `npm test` before committing a new recording.
test.concurrent.for(cases)('the default check of $name', async (recorded) => {
  const lab = createLab(`case${cases.indexOf(recorded)}`);
  lab.write(recorded.files);
  await runAndDestroy(lab, async () => {
    const { exitCode, all } = await lab.check();

    expect([0, 1], all).toContain(exitCode);
    const json = readFileSync(join(lab.directory, 'lab-report/check/recording.json'), 'utf8');
    // A rerun command contains the path of this checkout.
    const portable = json.replaceAll(/"rerun":"[^"]*? check/g, '"rerun":"lab check');
    writeFileSync(`test/experiment/verdict/recordings/${recorded.name}.json.gz`, gzipSync(portable));
  });
});

// The `anything` agent had this bug until commit 2d40b2cc2 of ClusterLabs/resource-agents.
test.concurrent('no-run-directory', async () => {
  const lab = new FaultyLab('norun', 'web');
  await runAndDestroy(lab, async () => {
    await lab.mustRun('up');
    await lab.mustRun('ssh', '--all', '--', 'mkdir -p /run/web');
    await lab.injectBug('no-run-directory');

    const { all, findings } = await lab.check('--only', 'power,failback', '--jobs', '1');

    expect(findings, all).toEqual([expect.stringMatching(/^failed failback: .*start failed.*Directory nonexistent/)]);
    saveHistory(lab, 'no-run-directory', 'failed');
  });
});
