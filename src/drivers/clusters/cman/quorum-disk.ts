import { readFileBytes } from '../../../facts/file-bytes.ts';
import type { CommandChange } from '../../../model/change.ts';
import { RefusedError } from '../../../model/errors.ts';
import type { HostName, HostReader } from '../../../model/host.ts';
import type { Task } from '../../../model/step.ts';
import type { Disk, Lab } from '../../../config/lab.ts';
import { waitForCondition, task } from '../../../steps/task.ts';
import { assertDiskBlank } from '../assert-blank.ts';
import { readCmanStatus } from './cman-tool.ts';
import { qdiskdSettings } from './validate.ts';
import { diagnoseWith } from '../../../steps/diagnostics.ts';
import { advise, labSsh } from '../../../model/hint.ts';

/** Initialises the quorum disk. Must run before cman starts, because qdiskd exits if no disk has its label. */
export function ensureQdiskInitialised(on: HostName, { name: label }: Lab, disk: Disk, mkqdisk: CommandChange): Task {
  const device = `/dev/${disk.device}`;
  const initialise = { ...mkqdisk, input: 'y\n' };
  const step = {
    title: `Initialise the quorum disk on ${device}`,
    expectedChanges: [{ ...initialise, onlyIf: 'it is blank' }],
  };
  return task(step, async ({ host }) => {
    const found = parseQdiskLabel(device, (await host.read(['mkqdisk', '-L'])).stdout);
    if (found === label) return (await isFullyInitialised(host, device)) ? [] : [initialise];
    if (found !== undefined)
      throw new RefusedError(
        `${device} is another cluster's quorum disk: its label is ${found}, not ${label}`,
        advise('if that cluster no longer exists, run: ', labSsh(on, 'mkqdisk', '-c', device, '-l', label)),
      );
    await assertDiskBlank(host, device, ['quorum disk', 'tieBreaker: none']);
    return [initialise];
  });
}

/** Extracts a disk's label from `mkqdisk -L`, which prints each disk's device names, then indented fields. */
export const parseQdiskLabel = (device: string, output: string): string | undefined =>
  new RegExp(`^${RegExp.escape(device)}:\\n(?:/.*\\n)*(?:[ \\t].*\\n)*?[ \\t]+Label:[ \\t]*(.*?)[ \\t]*$`, 'm').exec(
    output,
  )?.[1];

/**
 * Whether mkqdisk ran to completion. It writes node 16's block last, and that block starts with SHARED_HEADER_MAGIC
 * (cman/qdisk/disk.h; little-endian on x86).
 * @throws RefusedError if the disk cannot be read, because running mkqdisk again would erase the nodes' blocks
 */
async function isFullyInitialised(host: HostReader, device: string): Promise<boolean> {
  // 65536 is 16 × 4096: there is one 4096-byte block for the header and one per node.
  const { code, bytes, stderr } = await readFileBytes(host, device, 65536, 4);
  if (code === 0) return bytes.toString('hex') === '1ebbde00';
  throw new RefusedError(
    `cannot determine the contents of ${device}: ${stderr.trim() || `od exited with code ${code}`}`,
    advise('to inspect the disk, run: ', labSsh(host.name, 'mkqdisk', '-L')),
  );
}

/**
 * Waits for the quorum disk's vote. cman on RHEL 5.1 does not print `Quorum device votes`, so the count is derived
 * by subtracting one vote per node from the total.
 */
export function waitForQdiskVote(on: HostName, lab: Lab): Task {
  return waitForCondition(
    "Wait for the quorum disk's vote",
    {
      // qdiskd takes several cycles to join and elect a master (tko_up and master_wait in qdisk(5)).
      timeoutMs: 120_000,
      diagnose: diagnoseWith(['grep', 'qdiskd', '/var/log/messages'], ['mkqdisk', '-L']),
    },
    async ({ host }) => {
      const status = await readCmanStatus(host);
      if (status === undefined) return 'cman is not running';
      const votes = Number(status.get('Total votes')) - Number(status.get('Nodes'));
      if (votes !== qdiskdSettings.votes)
        return `the quorum disk has ${votes} votes instead of ${qdiskdSettings.votes}`;
      const found = Number(status.get('Expected votes'));
      const expected = lab.guests.length + qdiskdSettings.votes;
      return found === expected ? undefined : `cman reports ${found} expected votes instead of ${expected}`;
    },
  );
}
