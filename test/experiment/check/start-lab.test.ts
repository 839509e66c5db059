import { afterEach, describe, expect, test, vi } from 'vitest';
import * as up from '../../../src/api/up.ts';
import { openTestedCluster, startLab } from '../../../src/experiment/check/start-lab.ts';
import { ClusterUnderTest } from '../../../src/experiment/observer/cluster-under-test.ts';
import { InterruptedError, invalidInput, LabError, RunFailedError } from '../../../src/model/errors.ts';
import { stepIds } from '../../../src/model/ids.ts';
import type { LabContext } from '../../../src/labs/context.ts';
import { places } from '../../../src/places/index.ts';

afterEach(() => vi.restoreAllMocks());

const createUpError = (fields: Partial<RunFailedError>) => Object.assign(new RunFailedError('a step failed'), fields);

describe('when lab up fails', () => {
  const startLabFailingWith = (error: Error) => {
    vi.spyOn(up, 'provisionLab').mockRejectedValue(error);
    return startLab({ places });
  };

  test('a failed step is kept for diagnosis', async () => {
    const error = createUpError({ failedStepIds: ['resources', stepIds.resourcesHealthy] });

    await expect(startLabFailingWith(error)).resolves.toBe(error);
  });

  test('a failed health check alone is left for lab check to repeat', async () => {
    const error = createUpError({ failedStepIds: [stepIds.resourcesHealthy] });

    await expect(startLabFailingWith(error)).resolves.toBeUndefined();
  });

  test('any other failure exits with 3 and keeps its hint', async () => {
    const failure = startLabFailingWith(new LabError('the sandbox failed to start', 'lab doctor'));

    await expect(failure).rejects.toMatchObject({ exitCode: 3, hint: 'lab doctor' });
  });

  test.each([
    ['invalid input', invalidInput('lab.yaml', 'unknown key')],
    ['Ctrl-C', new InterruptedError('interrupted')],
    ['a bug', new TypeError('undefined is not a function')],
  ])('%s is not reported as a cluster failure', async (_, error) => {
    await expect(startLabFailingWith(error)).rejects.toBe(error);
  });
});

describe('after a failed lab up', () => {
  const context = { lab: { guests: [{ name: 'a' }, { name: 'b' }] } } as unknown as LabContext;
  const resourceFailure = createUpError({ isResourceFailure: true });
  const notStarted = { message: 'the cluster failed to start, so no scenarios were run', exitCode: 3 };

  /** Stubs a reachable cluster that has one resource, `web`. */
  function givenCluster({ nodes = ['a', 'b'], failed = [] as string[], barred = [] as string[] }) {
    const resources = [{ primitives: [{ id: 'web' }] }];
    const view = () => Promise.resolve({ failed, barred });
    const cluster = { nodes, resources, view } as unknown as ClusterUnderTest;
    vi.spyOn(ClusterUnderTest, 'open').mockResolvedValue(cluster);
    return cluster;
  }

  test.each([
    ['one of the user’s resources has failed', { failed: ['web_start_0 on a'] }],
    ['a resource took a node offline', { nodes: ['a'] }],
    ['a node may no longer run resources', { barred: ['b'] }],
  ])('the check continues if %s', async (_, state) => {
    const cluster = givenCluster(state);

    await expect(openTestedCluster(context, resourceFailure)).resolves.toBe(cluster);
  });

  test.each([
    ['only a fence device has failed', { failed: ['fence_start_0 on a'] }, resourceFailure],
    ['the failed step is unrelated to the resources', { failed: ['web_start_0 on a'] }, createUpError({})],
  ])('no scenarios run if %s', async (_, state, cause) => {
    givenCluster(state);

    await expect(openTestedCluster(context, cause)).rejects.toMatchObject({
      message: 'lab up failed, so no scenarios were run',
      exitCode: 3,
      cause,
    });
  });

  test('no scenarios run if no node is online', async () => {
    givenCluster({ nodes: [] });

    await expect(openTestedCluster(context, resourceFailure)).rejects.toMatchObject(notStarted);
  });

  test('no scenarios run if the cluster does not respond', async () => {
    vi.spyOn(ClusterUnderTest, 'open').mockRejectedValue(new LabError('the cluster has no quorum'));

    await expect(openTestedCluster(context, resourceFailure)).rejects.toMatchObject(notStarted);
  });
});
