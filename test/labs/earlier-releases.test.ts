import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Journal } from '../../src/engine/journal.ts';
import { listLabEdits, resolveAppliedLab } from '../../src/labs/applied-lab.ts';
import { findLab } from '../../src/labs/find-lab.ts';
import { loadLabConfig } from '../../src/labs/lab-file.ts';
import { labRegistryEntryPath } from '../../src/labs/registry.ts';
import type { HostReader } from '../../src/model/host.ts';
import { assertSnapshotLayoutMatches } from '../../src/steps/snapshot-layout.ts';
import { assertDefined } from '../../src/util/assert-defined.ts';
import { createHome } from '../cli/home-fixture.ts';
import { createTempDirectory } from '../cli/process.ts';

/*
 * Each directory in earlier-releases/ has what that release stored for a container lab after `lab up` and `lab snapshot
 * save old`. Version 2.0.0 recorded no layout. test/real/vms/upgrade.test.ts covers the running labs.
 */

describe.each(['2.0.0', '2.1.0', '2.2.0'])('a lab that version %s built', (version) => {
  const fixture = (name: string) => join(import.meta.dirname, 'earlier-releases', version, name);

  function openLab() {
    const { name } = JSON.parse(readFileSync(fixture('entry.json'), 'utf8')) as { name: string };
    const env = { XDG_STATE_HOME: createTempDirectory() };
    cpSync(fixture('entry.json'), labRegistryEntryPath({ name, where: 'sandbox' }, env));
    const session = { env, places: [], chosen: findLab({ name, env }) };
    return { session, lab: loadLabConfig(session) };
  }

  test('is found by its registry entry', () => {
    const { lab } = openLab();

    expect([lab.hypervisor, lab.firstHost.at]).toEqual(['container', 'sandbox']);
    expect(lab.guests.map(({ address }) => address)).toEqual(['192.168.141.11', '192.168.141.12']);
  });

  test('has no edits to apply', () => {
    const { session, lab } = openLab();

    const applied = resolveAppliedLab(session, readFileSync(fixture('lab.yaml'), 'utf8'), lab, {});

    expect(listLabEdits(assertDefined(applied, 'the applied lab'), lab)).toEqual([]);
  });

  test('keeps the evidence and the last run in its journal', async () => {
    const [first = ''] = readFileSync(fixture('journal.jsonl'), 'utf8').split('\n');
    const { id, basis } = JSON.parse(first) as { id: string; basis: string };
    const journal = new Journal(fixture('journal.jsonl'));

    expect(await journal.evidence(id, basis)).toMatchObject({ passed: true });
    expect(journal.findLastRun()).toMatchObject({ command: 'lab snapshot save old', ids: [] });
  });

  test('matches the layout of its snapshot', async () => {
    const path = fixture('snapshot-layout.json');
    const readFile: HostReader['readFile'] = async () => (existsSync(path) ? readFileSync(path) : undefined);

    await expect(
      assertSnapshotLayoutMatches({ readFile } as HostReader, openLab().lab, 'old'),
    ).resolves.toBeUndefined();
  });
});

test('a simulated lab whose state has the keys of version 2.0.0 needs no changes', async () => {
  const { home, run } = createHome();
  const path = join(home, 'state/lab/cookbook.simulated/state.json');
  await run('', 'up --cookbook');
  writeFileSync(path, readFileSync(path, 'utf8').replace('"format": 1,', '').replaceAll('"nics"', '"cards"'));

  expect(await run('', 'up --cookbook')).toMatchObject({ code: 0, stdout: expect.stringContaining('nothing to do') });
});
