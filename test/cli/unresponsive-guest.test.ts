import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { warnIfGuestUnresponsive } from '../../src/cli/remote-shell.ts';
import { getPrimaryGuest } from '../../src/config/lab.ts';
import { getDrivers } from '../../src/drivers/index.ts';
import { withLabContext } from '../../src/labs/open.ts';
import type { Session } from '../../src/labs/session.ts';
import { createLabForExperiment } from '../labs/simulated-experiment.ts';

async function readWarning(session: Session): Promise<string> {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  await withLabContext(session, (context) => warnIfGuestUnresponsive(context, getPrimaryGuest(context.lab)));
  return write.mock.calls.map(([text]) => String(text)).join('');
}

test('lab ssh does not warn of a guest that answers', async () => {
  const { session } = await createLabForExperiment();

  expect(await readWarning(session)).toBe('');
});

test('lab ssh warns of a guest that is off', async () => {
  const { session, run } = await createLabForExperiment();
  expect(await run('down')).toMatchObject({ code: 0 });

  expect(await readWarning(session)).toMatch(/molly is powered off; to start it, run:\s+lab up/);
});

test('lab ssh warns of a guest that runs but does not answer', async () => {
  const { cwd, session, run } = await createLabForExperiment();
  expect(await run('down')).toMatchObject({ code: 0 });
  writeFileSync(join(cwd, 'world/trouble.json'), JSON.stringify({ guests: { molly: 'no-network' } }));
  await withLabContext(session, ({ hosts, lab }) => {
    const guest = getPrimaryGuest(lab);
    return hosts.host(guest.host).run(getDrivers(lab).hypervisor.argv('start', guest));
  });

  expect(await readWarning(session)).toMatch(/molly is not responding yet; to investigate, run:\s+lab console molly/);
});
