import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { provisionLab } from '../../src/api/up.ts';
import { DEFAULT_LAB_SOURCE } from '../../src/config/lab.ts';
import { getCookbookFile, getCookbookHost } from '../../src/labs/cookbook.ts';
import { findLab } from '../../src/labs/find-lab.ts';
import { labRegistryEntryPath } from '../../src/labs/registry.ts';
import { places } from '../../src/places/index.ts';
import { createHome } from '../cli/home-fixture.ts';

/** The cookbook's lab as 2.1.0 shipped it. Version 2.2.0 moved it from the default subnet to 10.20.0.0/24. */
const oldCookbook = readFileSync(getCookbookFile(), 'utf8').replace('10.20.0.0/24', '192.168.77.0/24');
const oldDefaultLab = 'guests: {molly: {}, rei: {}}\n';

/** Creates the cookbook's file of an earlier installation. */
function installOldCookbook(home: string): string {
  const file = join(home, 'old/examples/document.yaml');
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, oldCookbook);
  return file;
}

test('the simulated cookbook lab keeps its addresses after an upgrade, until it is destroyed', async () => {
  const { home, env, run } = createHome();
  await provisionLab({ file: installOldCookbook(home), host: getCookbookHost(env), env, places });

  const up = await run('', 'up --cookbook');

  expect(up).toMatchObject({ code: 0, stdout: expect.not.stringContaining('Edits to lab.yaml') });
  expect((await run('', 'status --cookbook')).stdout).toContain('192.168.77.11');
  expect(await run('', 'destroy --cookbook --yes')).toMatchObject({ code: 0 });
  expect(await run('', 'up --cookbook --dry-run --full')).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('10.20.0.11'),
  });
});

test.each([
  { builtFrom: 'an earlier default lab', hasProject: false, guest: 'rei' },
  { builtFrom: 'a project that has been deleted', hasProject: true, guest: 'frederick' },
])('the default lab on a simulated host that was built from $builtFrom has $guest', async ({ hasProject, guest }) => {
  const { home, env } = createHome();
  const session = { host: `simulated:${home}/host`, env, places };
  await provisionLab({ ...session, chosen: { source: oldDefaultLab, host: session.host } }, { only: ['0'] });
  if (hasProject) appendProjectToCreator(join(home, 'host/dom0/var/lib/cluster-lab/lolcats/made-by'));

  const chosen = { source: DEFAULT_LAB_SOURCE[0], host: session.host };
  const { lab } = await provisionLab({ ...session, chosen }, { dryRun: true });

  expect(lab.guests.map(({ name }) => name)).toEqual(['molly', guest]);
});

const appendProjectToCreator = (path: string) =>
  writeFileSync(path, `${readFileSync(path, 'utf8').trim()} in /no/such/project\n`);

/** Writes a registry entry as 2.1.0 did. */
function writeOldEntry(env: NodeJS.ProcessEnv, values: { where: string; source: string; file?: string }): void {
  const entry = { name: 'lolcats', host: values.where, hypervisor: 'xen', isSandbox: false, guests: 2, ...values };
  const path = labRegistryEntryPath(entry, env);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, JSON.stringify(entry));
}

test.each(['in place', 'next to the old version'])('a cookbook lab on a real dom0 survives an upgrade %s', (how) => {
  const { home, env } = createHome();
  const host = 'ssh://root@dom0.invalid';
  const file = how === 'in place' ? getCookbookFile() : installOldCookbook(home);
  writeOldEntry(env, { where: host, source: oldCookbook, file });
  const cookbook = { env, cookbook: true, file: getCookbookFile() };

  expect(findLab({ ...cookbook, host })).toMatchObject({ source: oldCookbook, host });
  expect(findLab({ env, name: 'lolcats' })).toMatchObject({ source: oldCookbook, host, isCookbook: true });
  expect(findLab({ ...cookbook, host: 'ssh://root@other.invalid' }).source).not.toContain('192.168.77.0');
});

test('a registered default lab keeps its definition, and a new one gets the current one', () => {
  const { env } = createHome();
  writeOldEntry(env, { where: 'ssh://root@dom0.invalid', source: oldDefaultLab });

  expect(findLab({ env }).source).toBe(oldDefaultLab);
  expect(findLab({ env, host: 'sandbox' }).source).toBe(DEFAULT_LAB_SOURCE[0]);
});
