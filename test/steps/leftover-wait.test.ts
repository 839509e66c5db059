import { hash } from 'node:crypto';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { executeDryRun, executeRun } from '../../src/engine/scheduler.ts';
import { describeChange } from '../../src/model/change.ts';
import type { Task } from '../../src/model/step.ts';
import { ensureBootstrapped } from '../../src/steps/bootstrap.ts';
import { ensureGuestSetup } from '../../src/steps/guest-setup.ts';
import { setupCommandMarker } from '../../src/steps/leftover-commands.ts';
import { assertDefined } from '../../src/util/assert-defined.ts';
import { createTempDirectory } from '../cli/process.ts';
import { createEngineHarness, getProgressMessages } from '../engine/harness.ts';
import { createLocalGuest } from './local-guest.ts';

const probes = { hasBooted: () => Promise.resolve(true), isPoweredOn: () => Promise.resolve(true) };
const parse = (run: readonly string[]) => parseLab(JSON.stringify({ guests: ['molly'], setup: { run } }), 'lab.yaml');

describe.for<[string, string, (commands: readonly string[]) => Task]>([
  ['cluster.bootstrap', 'bootstrap', (commands) => ensureBootstrapped(parse([]), commands, probes)],
  ['setup.run', 'setup', (commands) => ensureGuestSetup('', assertDefined(parse(commands).guests[0]?.setup, 'setup'))],
])('while a %s command of a killed run is still running', ([key, recordName, createTask]) => {
  async function createGuest() {
    const root = createTempDirectory();
    const guest = createLocalGuest(root);
    const write = (path: string, text: string) => guest.writeFile(path, Buffer.from(text), 0o600);
    const commands = [`touch ${root}/first`, `touch ${root}/second`] as const;
    const [id, record] = [hash('sha256', commands[0]), `/var/lib/cluster-lab/${recordName}`];
    await write(record, `started ${id}\n`);
    await write('/proc/320/cmdline', setupCommandMarker);
    await write('/proc/320/stat', '320 (sh) S 1 320');
    const harness = createEngineHarness([{ ...createTask(commands), id: 'step', on: 'molly', after: [] }]);
    const options = { ...harness.options, hosts: { ...harness.options.hosts, host: () => guest } };
    /** Runs lab up. Once that is waiting, the command ends with this result. */
    async function up(result: string) {
      const running = executeRun(options);
      await expect.poll(() => getProgressMessages(harness.events), { timeout: 30_000 }).toContain(waitMessage);
      await write(record, `started ${id}\n${result.replace('ID', id)}`);
      rmSync(join(root, 'proc'), { recursive: true });
      await running;
      return ['first', 'second'].filter((name) => existsSync(join(root, name)));
    }
    return { ...harness, options, commands, up };
  }
  const waitMessage = `wait for the ${key} command that an earlier run started`;

  test('the dry run shows the wait and the remaining commands', async () => {
    const { options, steps, commands } = await createGuest();

    await executeDryRun(options);

    expect(steps).toMatchObject([{ verdict: 'change' }]);
    expect(steps[0]?.changes.map(describeChange)).toEqual([waitMessage, commands[1]]);
  });

  test('lab up waits for it, and then runs only the remaining commands', async () => {
    const { up, steps } = await createGuest();

    expect(await up('ID\n')).toEqual(['second']);
    expect(steps).toMatchObject([{ verdict: 'change' }]);
  });

  test('lab up runs nothing if the command ends without a result', async () => {
    const { up, steps } = await createGuest();

    expect(await up('')).toEqual([]);
    expect(steps[0]?.failure?.message).toContain('cannot tell whether it did its work');
  });
});
