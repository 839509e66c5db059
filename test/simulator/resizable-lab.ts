import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { buildRecipeChapters } from '../../recipes/index.ts';
import { stopGuestsChapter } from '../../recipes/runs/down.ts';
import { Journal } from '../../src/engine/journal.ts';
import { executeRun } from '../../src/engine/scheduler.ts';
import { SimulatedHosts, seedSimulatedHost } from '../../src/places/simulator/index.ts';
import type { BasicChange } from '../../src/model/change.ts';
import type { StepEvent, SummaryEvent } from '../../src/model/event.ts';
import type { Chapter } from '../../src/model/step.ts';
import type { Lab } from '../../src/config/lab.ts';
import { getHostPaths } from '../../src/config/paths.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { readExistingGuests } from '../../src/steps/domain-file.ts';
import type { SimulatorState } from '../../src/places/simulator/state.ts';
import { runToExit } from '../../src/util/run-or-throw.ts';
import { createResolver } from '../lab-resolver.ts';

/* An in-process lab on a simulated dom0 whose guest list can change between runs. */

export type Stack = 'pacemaker' | 'cman';

const stackYaml: Readonly<Record<Stack, (sharedSize: string) => string>> = {
  pacemaker: (sharedSize) => `image: {size: 1G}\ndisks: {quorum: {size: 10M}, shared: {size: ${sharedSize}}}\n`,
  cman: (sharedSize) => `toolstack: xm
network: { subnet: 10.20.0.0/24 }
image: { size: 2G, install: { virtInstall: { location: http://ayanami.example/rhel6 } } }
disks: { quorum: { size: 10M }, shared: { size: ${sharedSize} } }
cluster: { stack: cman, token: 21000 }
dom0Cluster: { name: londesktop, node: ayanami }
`,
};

export interface ResizeResult {
  readonly lab: Lab;
  readonly summary: SummaryEvent;
  /** Failed steps and their messages. */
  readonly failed: readonly string[];
  /** All commands and files that were changed, as `step: command`. */
  readonly changes: readonly string[];
}

export interface ResizableLab {
  /** @param guests - names, or lab.yaml entries such as `client: {cluster: false}` */
  readonly up: (...guests: readonly string[]) => Promise<ResizeResult>;
  down(...guests: readonly string[]): Promise<ResizeResult>;
  /** Reads a file on a host. Returns undefined if it does not exist. */
  readonly text: (host: string, path: string) => string | undefined;
  sh(host: string, line: string): Promise<{ code: number; stdout: string }>;
  state(): {
    running: Record<string, unknown>;
    gfs2: Record<string, { journals: number }>;
    journal: { text: string }[];
  };
}

function summariseChange(change: BasicChange): string {
  if (change.is === 'command') return change.argv.join(' ');
  return change.is === 'file' ? change.path : change.message;
}

/** @param sharedSize - the shared disk size; cman-era mkfs.gfs2 creates 128 MiB journals */
export async function createResizableLab(
  stack: Stack,
  sharedSize = stack === 'cman' ? '2400M' : '400M',
): Promise<ResizableLab> {
  const directory = await mkdtemp(join(tmpdir(), 'lab-change-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  await seedSimulatedHost(directory, stack === 'cman' ? { era: 'red-hat', hostname: 'ayanami' } : {});
  const createHosts = (lab: Lab) => {
    const { loginKey: key, knownHosts } = getHostPaths(lab);
    const guests = [...lab.guests, ...lab.leaving];
    return new SimulatedHosts({ directory, guests, login: { key, knownHosts }, bootTime: 60 });
  };
  const resolveLab = async (names: readonly string[]) => {
    const guests = names.map((name) => (name.includes(':') ? name : `${name}: {memory: 128M}`));
    const text = `guests: {${guests.join(', ')}}\n${stackYaml[stack](sharedSize)}`;
    const first = parseLab(text, 'lab.yaml');
    const existing = await readExistingGuests(createHosts(first).host('dom0'), first);
    return createResolver(text, 'lab.yaml')({ existing });
  };
  let lastLab: Lab | undefined;
  const run = async (names: readonly string[], chapters: (lab: Lab) => readonly Chapter[]): Promise<ResizeResult> => {
    const lab = await resolveLab(names);
    lastLab = lab;
    const events: StepEvent[] = [];
    const journal = new Journal(join(directory, 'journal.jsonl'));
    const summary = await executeRun({
      lab: lab.name,
      where: 'simulated',
      chapters: chapters(lab),
      hosts: createHosts(lab),
      journal,
      evidenceStore: journal,
      emit: (event) => event.event === 'step' && events.push(event),
      timeoutScale: async () => 1,
      pause: 10,
    });
    const failed = events.flatMap(({ id, failure }) =>
      failure ? [`${id}: ${failure.message} (${String(failure.hint)})`] : [],
    );
    const changes = events.flatMap(({ id, changes }) => changes.map((change) => `${id}: ${summariseChange(change)}`));
    return { lab, summary, failed, changes };
  };
  return {
    up: (...names) => run(names, (lab) => buildRecipeChapters(lab)),
    down: (...names) => run(names, (lab) => [stopGuestsChapter(lab)]),
    text(host, path) {
      try {
        return readFileSync(join(directory, host, path), 'utf8');
      } catch {
        return undefined;
      }
    },
    async sh(host, line) {
      if (!lastLab) throw new Error('call up() or down() before sh()');
      return runToExit(createHosts(lastLab).host(host), line.split(' ') as [string, ...string[]]);
    },
    state: () => JSON.parse(readFileSync(join(directory, 'state.json'), 'utf8')) as SimulatorState,
  };
}
