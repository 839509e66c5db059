import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { expectDone, expectNothingToDo, file, isGiven, lab, told } from '../real/lab.ts';
import { soakSize } from '../soak.ts';

/* box.test.ts has the usual one, and hosts.test.ts those across hosts. */

describe('lab fence-test', () => {
  beforeAll(async () => expectDone(await lab(['up', '--yes', '--file', file])));
  afterAll(async () => {
    if (!isGiven) await lab(['sandbox', 'destroy', '--file', file]);
  });

  it.each([
    ['--crash frederick --by panic', 'frederick was fenced'],
    ['--crash frederick --by pause', 'frederick was fenced'],
    ['--crash frederick --by destroy', 'frederick was fenced'],
    ...Array.from({ length: soakSize(1, 5) }, () => ['--split', 'frederick was fenced']),
    ['--cut-link ring', 'nobody was fenced, and the cluster stayed quorate and wrote on'],
  ])('%s fences whom it should, and the cluster is whole afterwards', async (options, says) => {
    const run = await lab(['fence-test', '--yes', '--file', file, ...options.split(' ')]);
    expectDone(run);
    told(`fence-test ${options}`, run);
    expect(run.stdout).toContain(says);
    await expectNothingToDo();
  });
});
