import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { mkdir, mkdtemp, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import { buildRecipeChapters } from '../../recipes/index.ts';
import { Journal } from '../../src/engine/journal.ts';
import { executeRun } from '../../src/engine/scheduler.ts';
import { assertDefined } from '../../src/util/assert-defined.ts';
import { getSeedOptions, SimulatedHosts, seedSimulatedHost } from '../../src/places/simulator/index.ts';
import type { EngineEvent, StepEvent, SummaryEvent } from '../../src/model/event.ts';
import type { Argv } from '../../src/model/host.ts';
import type { HostReaders } from '../../src/model/step.ts';
import type { Guest, Lab } from '../../src/config/lab.ts';
import { getHostPaths } from '../../src/config/paths.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { copyFixture } from '../shared-fixtures.ts';
import type { SimulatorState } from '../../src/places/simulator/state.ts';
import { runToExit } from '../../src/util/run-or-throw.ts';
import { withHintAsText } from './run-chapters.ts';

export const lab = parseLab(
  'guests: {molly: {}, frederick: {}}\nimage: {size: 1G}\ndisks: {quorum: {size: 10M}, shared: {size: 40M}}',
  'the lab of the tests',
);

/** A lab with its quorum disk as the tie breaker. */
export function withQuorumDisk(base: Lab): Lab {
  const tieBreaker = base.disks.find(({ name }) => name === 'quorum');
  return { ...base, cluster: { ...base.cluster, ...(tieBreaker && { tieBreaker }) } };
}

/** Returns the readers that a step uses in a simulated world. */
export const getWorldReaders = (hosts: SimulatedHosts, host: string): HostReaders => ({
  host: hosts.host(host),
  on: (name) => hosts.host(name),
});

/** A simulated world that is removed after the test. */
export interface TestWorld {
  readonly directory: string;
  readonly lab: Lab;
  readonly hosts: SimulatedHosts;
  /** Returns the local path of a file on a simulated host. */
  readonly at: (host: string, path: string) => string;
  /** Runs a command line on a simulated host. Quoting is not supported. */
  readonly sh: (
    host: string,
    line: string,
    input?: string,
  ) => Promise<{ code: number; stdout: string; stderr: string }>;
  /** @param only - the chapters to run, as with --only */
  readonly up: (...only: readonly string[]) => Promise<{ summary: SummaryEvent; failed: readonly StepEvent[] }>;
}

export function openWorld(directory: string, bootTime = 40, desired = lab): TestWorld {
  const { loginKey: key, knownHosts } = getHostPaths(desired);
  const hosts = new SimulatedHosts({ directory, guests: desired.guests, login: { key, knownHosts }, bootTime });
  return {
    directory,
    lab: desired,
    hosts,
    at: (host, path) => join(directory, host, path),
    async sh(host, line, input) {
      const { code, stdout, stderr } = await runToExit(
        hosts.host(host),
        line.split(' ') as [string] & Argv,
        input === undefined ? {} : { input },
      );
      return { code, stdout, stderr };
    },
    async up(...only) {
      const failed: StepEvent[] = [];
      const emit = (event: EngineEvent) => {
        if (event.event === 'step' && event.verdict === 'failed') failed.push(withHintAsText(event));
      };
      const journal = new Journal(join(directory, 'journal.jsonl'));
      const timeoutScale = async () => 1;
      const options = {
        lab: desired.name,
        where: 'simulated',
        chapters: buildRecipeChapters(desired).filter(({ id }) => only.length === 0 || only.includes(id)),
        hosts,
        journal,
        evidenceStore: journal,
      };
      return { summary: await executeRun({ ...options, emit, timeoutScale, pause: 10 }), failed };
    },
  };
}

async function createTestDirectory(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'lab-world-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

/** Creates a world with a fresh host for the lab. */
export async function createTestWorld(desired = lab): Promise<TestWorld> {
  const directory = await createTestDirectory();
  await seedSimulatedHost(directory, getSeedOptions(desired));
  return openWorld(directory, 40, desired);
}

/**
 * Returns a copy of a fresh host on which `prepare` has run.
 * @param name - the cache key for the prepared world
 */
export async function createPreparedWorld(name: string, desired: Lab, prepare: (world: TestWorld) => Promise<unknown>) {
  const build = async (templateDirectory: string) => {
    await seedSimulatedHost(templateDirectory, getSeedOptions(desired));
    await prepare(openWorld(templateDirectory, 40, desired));
  };
  const directory = await createTestDirectory();
  await copyFixture(name, build, directory);
  return openWorld(directory, 40, desired);
}

/** Returns a copy of a running lab. */
export const createRunningLab = (desired = lab) =>
  createPreparedWorld(`the lab of the tests with ${desired.hypervisor}`, desired, async (world) => {
    const { summary, failed } = await world.up();
    if (summary.failed > 0) throw new Error(failed.map(({ id, failure }) => `${id}: ${failure?.message}`).join('\n'));
  });

/** Starts a domain manually from a config file outside /etc/xen. */
export async function startWithXl({ at, sh }: TestWorld, guest: Pick<Guest, 'name' | 'mac' | 'disk'> & Partial<Guest>) {
  const { name, uuid, mac, disk } = guest;
  const path = `/srv/xl/${name}.cfg`;
  const lines = [
    `name = "${name}"`,
    ...(uuid === undefined ? [] : [`uuid = "${uuid}"`]),
    'memory = 128',
    'bootloader = "pygrub"',
    `disk = [ "file:${disk},xvda,w" ]`,
    `vif = [ "mac=${mac}" ]`,
  ];
  await mkdir(dirname(at('dom0', path)), { recursive: true });
  await writeFile(at('dom0', path), `${lines.join('\n')}\n`);
  const { code, stderr } = await sh('dom0', `xl create ${path}`);
  if (code !== 0) throw new Error(stderr);
}

/** Sleeps long enough for anything that takes a fraction of the simulated boot time. */
export const sleepBriefly = () => new Promise((resolve) => setTimeout(resolve, 80));

/** Simulates a fencer that gave up connecting to the CIB manager at startup, as observed on very slow guests. */
export async function disconnectFencer(world: TestWorld, guest: string): Promise<void> {
  const path = world.at('', 'state.json');
  const state = JSON.parse(readFileSync(path, 'utf8')) as SimulatorState;
  const text = 'Could not connect to the CIB manager: Transport endpoint is not connected (-107)';
  const from = 'pacemaker-fenced[901]';
  const last = assertDefined(state.journal.at(-1), 'the last journal entry');
  state.journal.push({ ...last, n: ++state.lastEntry, host: guest, unit: 'pacemaker', from, text });
  writeFileSync(path, JSON.stringify(state));
}
