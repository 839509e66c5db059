import type { Status } from '../../src/index.ts';
import type { LabModel } from './model.ts';
import { describeFailure } from './output.ts';
import type { LabShell } from './shell.ts';

/* Invariant 4: no command loses a guest's files without approval. */

/** `lab status` must work whatever state the lab is in. It exits with 1 if the lab does not exist. */
async function listRunningGuests(shell: LabShell, model: LabModel): Promise<readonly string[]> {
  const result = await shell.read(['status', '--json']);
  // Before the first `lab up`, there is no other version of an invalid lab.yaml to fall back on.
  if (result.code === 2 && model.markers.length === 0) return [];
  if (!result.stdout.startsWith('{')) shell.fail(`lab status failed\n${describeFailure(result)}`);
  const { guests } = JSON.parse(result.stdout) as Status;
  return guests.filter(({ system }) => /^(running|degraded)/.test(system)).map(({ name }) => name);
}

/** Writes a new marker to each running guest. */
export async function writeMarkers(shell: LabShell, model: LabModel): Promise<void> {
  const name = `marker-${++model.markerCount}`;
  for (const guest of await listRunningGuests(shell, model)) {
    const result = await shell.read(['ssh', guest, '--', 'touch', `/root/${name}`]);
    if (result.code !== 0) shell.fail(`cannot write to ${guest}\n${describeFailure(result)}`);
    model.markers = [...model.markers, `${guest}:${name}`];
  }
  shell.transcript.push(`lab ssh --all -- touch /root/${name}`);
}

/** Checks the markers in the guests that are running. The others are checked once they run again. */
export async function expectMarkersIntact(shell: LabShell, model: LabModel): Promise<void> {
  for (const guest of await listRunningGuests(shell, model)) {
    const expected = model.markers.filter((marker) => marker.startsWith(`${guest}:`));
    if (expected.length === 0) continue;
    const result = await shell.read(['ssh', guest, '--', 'ls', '/root']);
    // The cluster may have fenced the guest in the meantime.
    if (result.code !== 0 && !model.isSettled) continue;
    const found = result.stdout.split('\n').map((name) => `${guest}:${name}`);
    const lost = expected.filter((marker) => !found.includes(marker));
    if (lost.length > 0) shell.fail(`files were lost: ${lost.join(', ')}\n${result.stderr}`);
  }
}
