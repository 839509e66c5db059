import { expect } from 'vitest';
import { buildRecipeChapters } from '../../recipes/index.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import type { Lab } from '../../src/config/lab.ts';
import { getHostPaths } from '../../src/config/paths.ts';
import { type BasicChange, describeChange } from '../../src/model/change.ts';
import type { Chapter } from '../../src/model/step.ts';
import { readExistingGuests } from '../../src/steps/domain-file.ts';
import { createTempDirectory } from '../cli/process.ts';
import { type SeedOptions, SimulatedHosts, seedSimulatedHost } from '../../src/places/simulator/index.ts';
import { runTestChapters } from '../simulator/run-chapters.ts';
import { createResolver } from '../lab-resolver.ts';

/** Returns the lines that identify a change: its command, its path or each part of its description. */
function listChangeLines(change: BasicChange): readonly string[] {
  if (change.is === 'wait') return [];
  if (change.is === 'file') return [change.path];
  if (change.is === 'command') return [change.argv.join(' ')];
  // An action that copies files to a disk also lists its debugfs requests.
  return change.message.startsWith('copy these files') ? change.message.split('; ') : [change.message];
}

/** Returns the words that a dry-run description must contain to match this line of the real run. */
function listRequiredWords(line: string): readonly string[] {
  const [program = '', argument = ''] = line.split(' ');
  // /etc/rc.d/rc3.d/S21cman is the link that starts cman at boot.
  const service = /^\/etc\/rc\.d\/.*\/[SK]\d\d(.+)/.exec(argument)?.[1];
  if (service !== undefined) return ['from starting at boot', service];
  if (line.includes('apt-get install')) return ['install', line.slice(line.lastIndexOf(' '))];
  if (line.startsWith('wait for')) return [];
  return program === 'rm' ? ['remove', argument] : [program];
}

function isShown(line: string, planned: readonly BasicChange[]): boolean {
  const exact = planned.flatMap(listChangeLines);
  const descriptions = planned.filter(({ is }) => is === 'act').map(describeChange);
  // The trailing options depend on the installed version, as the command's dry-run comment explains.
  if (exact.includes(line.replace(/^(fence_xvmd.*) -I \S+ -U \S+$/, '$1')) || exact.includes(line)) return true;
  return descriptions.some((description) => listRequiredWords(line).every((word) => description.includes(word)));
}

/** Creates a simulated host. Its `run` performs a dry run and then a real run of a lab.yaml. */
export async function createDryRunHost(seed: SeedOptions) {
  const directory = createTempDirectory();
  await seedSimulatedHost(directory, seed);
  const createHosts = (lab: Lab) => {
    const { loginKey: key, knownHosts } = getHostPaths(lab);
    const guests = [...lab.guests, ...lab.leaving];
    return new SimulatedHosts({ directory, guests, login: { key, knownHosts }, bootTime: 40 });
  };
  async function run(text: string, buildChapters: (lab: Lab) => readonly Chapter[] = buildRecipeChapters) {
    const initialLab = parseLab(text, 'lab.yaml');
    const existing = await readExistingGuests(createHosts(initialLab).host(initialLab.firstHost.name), initialLab);
    const lab = createResolver(text, 'lab.yaml')({ existing });
    const dry = await runTestChapters(createHosts(lab), buildChapters(lab), { dry: true });
    const real = await runTestChapters(createHosts(lab), buildChapters(lab));
    expect([...dry.failed, ...real.failed]).toEqual([]);
    expect(real.steps.some(({ changes }) => changes.length > 0)).toBe(true);
    const planned = (id: string) => dry.steps.find((step) => step.id === id)?.changes ?? [];
    const notShown = real.steps.flatMap(({ id, changes }) =>
      changes.flatMap(listChangeLines).flatMap((line) => (isShown(line, planned(id)) ? [] : `${id}: ${line}`)),
    );
    return { planned, notShown };
  }
  return { run };
}

/** Seeds the simulator with the cookbook's Red Hat dom0. */
export const redHatSeed = { era: 'red-hat', hostname: 'ayanami' } as const;
