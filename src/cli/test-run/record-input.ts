import { createInterface } from 'node:readline';
import { badInput } from '../../model/errors.ts';
import type { FreshCluster } from './fresh.ts';
import type { Line } from './program.ts';

/**
 * Records a test that runs in another process, such as vitest. Prints `ready` when the cluster is fresh. Then each line of stdin tells what the test
 * does, and the end of stdin is the end of the test. lab does not know whether the test passed.
 * @throws BadInput if the name cannot be that of a directory
 */
export async function recordInput(name: string, fresh: () => Promise<FreshCluster>): Promise<void> {
  if (!/^[^./][^/]*$/.test(name)) throw badInput('--record', `found "${name}", expected the name of a directory`);
  const cluster = await fresh();
  const recording = await cluster.record(name);
  const output: Line[] = [];
  process.stdout.write('ready\n');
  for await (const text of createInterface({ input: process.stdin })) output.push({ at: Date.now(), text });
  await recording.end({ output });
}
