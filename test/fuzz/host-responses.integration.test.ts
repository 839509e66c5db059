import * as fc from 'fast-check';
import { describe, expect } from 'vitest';
import { buildRecipeChapters } from '../../recipes/index.ts';
import { formatFileDiff } from '../../src/formats/change-output.ts';
import { diagnoseFindings, runDoctorChecks } from '../../src/api/diagnosis/run-checks.ts';
import { createStepReaders } from '../../src/engine/readers.ts';
import { computePlan } from '../../src/engine/plan.ts';
import type { Journal } from '../../src/engine/journal.ts';
import { executeRun } from '../../src/engine/scheduler.ts';
import { getChangeFingerprint } from '../../src/model/change.ts';
import type { EngineEvent, Failure } from '../../src/model/event.ts';
import type { HostPool } from '../../src/model/host.ts';
import type { Step, Task } from '../../src/model/step.ts';
import { type Lab, scopeLabToHost } from '../../src/config/lab.ts';
import { getDrivers } from '../../src/drivers/index.ts';
import { getCookbookLab, createRedHatWorld } from '../simulator/red-hat/world.ts';
import { createTestWorld, lab as defaultLab, createRunningLab } from '../simulator/world.ts';
import { fuzz, isExpectedError } from './cases.ts';
import {
  type RecordedResponses,
  type Corrupter,
  createCorruptingHosts,
  createCorrupter,
  anyCorruptions,
  createReplayHosts,
} from './corrupt-hosts.ts';
import * as errors from '../../src/model/errors.ts';

/* Corrupts the command output and file contents that lab reads, one to three responses at a time. */

/** The names of lab's expected errors. */
const expectedErrorNames = Object.keys(errors);
const evidenceStore = { evidence: async () => undefined };

interface Recorded {
  readonly lab: Lab;
  readonly real: HostPool;
  readonly responses: RecordedResponses;
}

/** Records every read that lab performs in a world, once. */
async function record(lab: Lab, real: HostPool): Promise<Recorded> {
  const recorded: Recorded = { lab, real, responses: new Map() };
  await runAllReads(recorded, createReplayHosts(real, recorded.responses));
  return recorded;
}

const placeholderStep: Step<Task> = {
  id: 'doctor',
  title: '',
  on: 'dom0',
  after: [],
  plan: async () => [],
};

async function runAllReads({ lab }: Recorded, hosts: HostPool) {
  const planned = await computePlan(
    buildRecipeChapters(lab).flatMap(({ steps }) => steps),
    { hosts, evidenceStore },
  );
  const status = await Promise.allSettled(
    lab.guests.flatMap((guest) => [
      getDrivers(lab).hypervisor.readState(hosts.host(guest.host), guest),
      getDrivers(lab).system.bootState(hosts.host(guest.name)),
      getDrivers(lab).cluster.view(hosts.host(guest.name)),
      getDrivers(lab).cluster.readClusterName?.(hosts.host(guest.name)) ?? Promise.resolve(),
    ]),
  );
  return { planned, status };
}

/** Also probes the path. The free-port check is never corrupted, because lab would wait for the port. */
async function runDoctor({ lab, responses, real }: Recorded, hosts: HostPool, corrupt: Corrupter) {
  const readers = createStepReaders(placeholderStep, { hosts, gate: async () => {} });
  const probeHosts = createReplayHosts(real, responses, (request, response) =>
    request.endsWith('ss -ltn') ? response : corrupt(request, response),
  );
  return runDoctorChecks(scopeLabToHost(lab), readers, (name) => probeHosts.host(name));
}

const startCookbookLab = async () => {
  const world = await createRedHatWorld();
  expect((await world.up()).failed).toEqual([]);
  return world;
};

const worlds: readonly (readonly [string, Lab, () => Promise<{ readonly hosts: HostPool }>])[] = [
  ['a fresh dom0', defaultLab, createTestWorld],
  ['a running lab', defaultLab, createRunningLab],
  ['a fresh cookbook dom0', getCookbookLab(), createRedHatWorld],
  ['a running cookbook lab', getCookbookLab(), startCookbookLab],
];

describe.each(worlds)('%s', (_, lab, createWorld) => {
  let recording: Promise<Recorded> | undefined;
  fuzz(
    'plan, status and doctor handle corrupt responses',
    fc.property(anyCorruptions, async (corruptions) => {
      recording ??= createWorld().then(({ hosts }) => record(lab, hosts));
      const world = await recording;
      const corrupt = createCorrupter([...world.responses.keys()], corruptions);
      const hosts = createReplayHosts(world.real, world.responses, corrupt);
      const { planned, status } = await runAllReads(world, hosts);
      for (const [step, stepPlan] of planned) {
        if (stepPlan.is === 'failed' && !isExpectedError(stepPlan.error))
          throw new Error(step.id, { cause: stepPlan.error });
        // No value computed from a non-number may reach the user.
        if (stepPlan.is === 'failed') expect(String(stepPlan.error)).not.toMatch(/NaN|undefined|\[object/);
        if (stepPlan.is !== 'change' && stepPlan.is !== 'pending') continue;
        for (const change of stepPlan.changes) {
          expect(getChangeFingerprint(change)).not.toMatch(/undefined|NaN|\[object/);
          if (change.is === 'file') formatFileDiff(change);
        }
      }
      for (const result of status)
        if (result.status === 'rejected' && !isExpectedError(result.reason)) throw result.reason;
      expect(diagnoseFindings(await runDoctor(world, hosts, corrupt)).message).not.toBe('');
    }),
    10,
  );
});

describe('up', () => {
  const options = { where: 'simulated', evidenceStore, pause: 5, timeoutScale: async () => 0.002 };
  fuzz(
    'handles corrupt responses',
    fc.property(anyCorruptions, fc.constantFrom(...worlds), async (corruptions, [, lab, createWorld]) => {
      const { hosts: real } = await createWorld();
      const { responses } = await record(lab, real);
      const hosts = createCorruptingHosts(real, createCorrupter([...responses.keys()], corruptions));
      const failures: Failure[] = [];
      const emit = (event: EngineEvent) => {
        if (event.event === 'step' && event.failure) failures.push(event.failure);
      };
      const journal = { add: async () => {} } as unknown as Journal;
      await executeRun({ ...options, lab: lab.name, chapters: buildRecipeChapters(lab), hosts, journal, emit });
      for (const { name, message } of failures) expect(expectedErrorNames, message).toContain(name);
    }),
    3,
  );
});
