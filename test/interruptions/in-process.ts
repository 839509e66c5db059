import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildRecipeChapters } from '../../recipes/index.ts';
import { parseInterruption } from '../../src/engine/apply.ts';
import { createFailingHosts, parseHostInterruption } from './failing-hosts.ts';
import { wrapHosts } from '../../src/places/simulator/wrap-hosts.ts';
import { Journal } from '../../src/engine/journal.ts';
import { executeRun } from '../../src/engine/scheduler.ts';
import { getSeedOptions, SimulatedHosts, seedSimulatedHost } from '../../src/places/simulator/index.ts';
import type { EngineEvent, StepEvent } from '../../src/model/event.ts';
import type { FileReader } from '../../src/model/host.ts';
import type { Chapter } from '../../src/model/step.ts';
import type { Lab } from '../../src/config/lab.ts';
import { getHostPaths } from '../../src/config/paths.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { type FreshVariant, snapshotWorld } from './kill-points.ts';

/* Runs labs in-process, because process startup would dominate hundreds of interruptions with two runs each. */

const smallDisks = '\nimage: {size: 1G}\ndisks: {quorum: {size: 10M}, shared: {size: 40M}}\n';

export const inProcessLabs: Readonly<Record<FreshVariant, Lab>> = {
  default: parseLab(`guests: {molly: {}, frederick: {}}${smallDisks}`, 'the default lab'),
  document: parseLab(readFileSync('examples/document.yaml', 'utf8'), 'examples/document.yaml'),
};

export interface RunOutcome {
  readonly changed: number;
  readonly failed: readonly StepEvent[];
  /** How many mutating commands and reads the run issued. */
  readonly commands: number;
  readonly reads: number;
  readonly ms: number;
}

/**
 * Creates a simulated dom0 in a temporary directory.
 * @param booted - also create the files that a boot leaves behind, such as SSH host keys
 */
export async function createDom0(
  lab: Lab,
  booted = false,
): Promise<{ directory: string; readonly cleanUp: () => void }> {
  const directory = mkdtempSync(join(tmpdir(), 'lab-interruption-'));
  await seedSimulatedHost(directory, getSeedOptions(lab));
  if (booted) createSimulatedHosts(lab, directory).reboot();
  return { directory, cleanUp: () => rmSync(directory, { recursive: true, force: true }) };
}

/** @param guests - all guests on this dom0, including those of other labs */
export function createSimulatedHosts(lab: Lab, directory: string, guests = lab.guests): SimulatedHosts {
  const { loginKey: key, knownHosts } = getHostPaths(lab);
  return new SimulatedHosts({ directory, guests, login: { key, knownHosts }, bootTime: 20 });
}

/** Runs the engine once. Timeouts are divided by 100 because a simulated boot takes only 20 ms. */
export async function runInProcess(
  lab: Lab,
  directory: string,
  {
    interruption: text,
    chapters = buildRecipeChapters(lab),
    all = lab.guests,
  }: { interruption?: string; chapters?: readonly Chapter[]; all?: Lab['guests'] } = {},
): Promise<RunOutcome> {
  for (const { steps } of chapters)
    for (const node of steps)
      if ('plan' in node && node.waitPolicy)
        Object.assign(node, { waitPolicy: { ...node.waitPolicy, timeoutMs: node.waitPolicy.timeoutMs / 100 } });
  const counts = { commands: 0, reads: 0 };
  const hostFailure = parseHostInterruption(text);
  // Setting any interruption makes the engine apply changes sequentially.
  const interruption = hostFailure ? parseInterruption('fail:99999') : parseInterruption(text);
  const countingHosts = countOperations(createSimulatedHosts(lab, directory, all), counts);
  const hosts = hostFailure ? createFailingHosts(countingHosts, hostFailure) : countingHosts;
  const journal = new Journal(join(directory, `journal-${lab.name}.jsonl`));
  await journal.begin('lab up');
  const failed: StepEvent[] = [];
  const startedAt = performance.now();
  const summary = await executeRun({
    lab: lab.name,
    where: 'simulated',
    chapters,
    hosts,
    journal,
    evidenceStore: journal,
    timeoutScale: async () => 1,
    pause: 1,
    interruption,
    emit: (event: EngineEvent) => {
      if (event.event === 'step' && event.verdict === 'failed') failed.push(event);
    },
  });
  return { changed: summary.changed, failed, ...counts, ms: performance.now() - startedAt };
}

/** Counts commands and reads in the same way as `createFailingHosts`. */
function countOperations(hosts: SimulatedHosts, counts: { commands: number; reads: number }): SimulatedHosts {
  const count = <T extends FileReader>(reader: T): T =>
    new Proxy(reader, {
      get(target, key) {
        const value: unknown = Reflect.get(target, key, target);
        if (typeof value !== 'function') return value;
        if (key === 'disk') return (image: string) => count(value.call(target, image) as FileReader);
        return (...args: unknown[]): unknown => {
          counts[key === 'run' || key === 'writeFile' ? 'commands' : 'reads']++;
          return value.apply(target, args);
        };
      },
    });
  return wrapHosts(hosts, count);
}

/** Runs a lab with an interruption, then again without it. */
export async function failAndResume(variant: FreshVariant, interruption: string) {
  const lab = inProcessLabs[variant];
  const { directory, cleanUp } = await createDom0(lab, interruption.startsWith('reboot'));
  try {
    const first = await runInProcess(lab, directory, { interruption });
    const between = snapshotWorld(directory);
    const second = await runInProcess(lab, directory);
    return { first, between, second, world: snapshotWorld(directory) };
  } finally {
    cleanUp();
  }
}
