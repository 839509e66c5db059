import { runOrThrow } from '../../util/run-or-throw.ts';
import { pollIgnoringFailures } from '../../util/poll.ts';
import { AnomalyError } from '../run/experiment.ts';
import { clusterReactionTimeoutMs, type FenceTestObserver } from './fence-test-observer.ts';

const tokenPath = (directory: string, name: string) => `${directory}/.real-${name}`;

/**
 * Has each guest write a token to the shared disk, if there is one. Call this before injecting the fault.
 * @throws LabError
 */
export async function writeSharedDiskTokens({ lab, host, token }: FenceTestObserver): Promise<void> {
  if (!lab.sharedDirectory) return;
  for (const { name } of lab.guests) {
    await host(name).writeFile(tokenPath(lab.sharedDirectory, name), token, 0o600);
    // Without sync, the file might not survive a power loss.
    await runOrThrow(host(name), ['sync']);
  }
}

/**
 * Checks that the survivor can read every guest's token and can still write. Call this before any repair.
 * @throws LabError
 */
export async function assertSharedDiskWorks(observer: FenceTestObserver): Promise<void> {
  const { sharedDirectory: directory, guests } = observer.lab;
  if (!directory) return;
  const reader = observer.host(observer.survivor.name);
  for (const { name } of guests) {
    const path = tokenPath(directory, name);
    // The first read is slow because GFS2 has to replay the fenced node's journal.
    // Wrap the result in an object, or polling would continue when a missing file yields undefined.
    const read = await pollIgnoringFailures(
      async () => ({ bytes: await reader.readFile(path) }),
      clusterReactionTimeoutMs,
    );
    if (!read) throw new AnomalyError('shared disk', `${reader.name} could not read ${path}`);
    if (!read.bytes || !observer.token.equals(read.bytes))
      throw new AnomalyError('shared disk', `${path} was lost even though ${name} had written and synced it`);
  }
  const after = tokenPath(directory, 'after');
  await reader.writeFile(after, observer.token, 0o600);
  observer.recordMilestone(
    'wroteOnMs',
    `${observer.survivor.name} can still write to shared storage and read the data that each guest wrote earlier`,
  );
  await runOrThrow(reader, ['rm', '-f', after, ...guests.map(({ name }) => tokenPath(directory, name))]);
}
