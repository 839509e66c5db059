import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { destroyChapter } from '../../recipes/runs/destroy.ts';
import type { Argv } from '../../src/model/host.ts';
import type { Lab } from '../../src/config/lab.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { snapshotTree } from '../cli/process.ts';
import { createDom0, createSimulatedHosts, inProcessLabs, runInProcess } from './in-process.ts';

// Two labs on one dom0 must not conflict, and neither may fence the other's guests.

const first = inProcessLabs.default;
const sizes = 'image: {size: 1G}\ndisks: {quorum: {size: 10M}, shared: {size: 40M}}\n';
const clashing = parseLab(`name: second\nguests: {molly: {}, frederick: {}}\n${sizes}`, 'second.yaml');

/** Builds the second lab from the settings that the hint suggests. */
function createLabFromHint(hint: string): Lab {
  const hintLines = hint
    .split('\n')
    .slice(1)
    .map((line) => line.trim());
  return parseLab(
    `name: second\n${hintLines.join('\n')}\ndisks: {quorum: {size: 10M}, shared: {size: 40M}}\n`,
    'second.yaml',
  );
}

test(
  'a conflicting lab is rejected before any change, and following the hint lets both labs coexist',
  { timeout: 600_000 },
  async () => {
    const { directory, cleanUp } = await createDom0(first);
    try {
      const created = await runInProcess(first, directory);
      expect(created.failed).toEqual([]);
      const before = snapshotTree(join(directory, 'dom0'));
      const refused = await runInProcess(clashing, directory);
      expect(refused.failed.map(({ id }) => id)).toEqual(['0.claims']);
      const { message = '', hint = '' } = refused.failed[0]?.failure ?? {};
      for (const text of [
        'another lab on this host (lolcats)',
        'the domain molly',
        '00:16:3e:00:cf:fe',
        '192.168.77.11',
        '/guests/default.img',
        '/etc/cluster/fence_xvm.key',
        '1229',
      ])
        expect(message).toContain(text);
      expect(snapshotTree(join(directory, 'dom0'))).toEqual(before);

      const second = createLabFromHint(String(hint));
      const allGuests = [...first.guests, ...second.guests];
      const [firstRun, secondRun] = await Promise.all([
        runInProcess(first, directory, { all: allGuests }),
        runInProcess(second, directory, { all: allGuests }),
      ]);
      expect([firstRun.failed, firstRun.changed, secondRun.failed]).toEqual([[], 0, []]);

      const dom0 = createSimulatedHosts(second, directory, allGuests).host('dom0');
      const runFenceXvm = async (lab: Lab, from: string, ...args: string[]) => {
        const { address, port, key } = lab.fencing;
        const hosts = createSimulatedHosts(
          first.guests.some(({ name }) => name === from) ? first : second,
          directory,
          allGuests,
        );
        const argv = ['fence_xvm', '-a', address, '-p', String(port), '-k', key, ...args] as unknown as Argv;
        return hosts.host(from).run(argv);
      };
      const listDomains = async () => (await dom0.run(['xl', 'list'])).stdout;
      const running = await listDomains();
      // Try the lab's own daemon, by name and by UUID, then the other lab's daemon with the wrong key.
      const uuid = second.guests[0]?.uuid ?? '';
      for (const target of ['molly-2', uuid])
        expect(await runFenceXvm(first, 'molly', '-H', target, '-o', 'off')).toMatchObject({
          code: 3,
          stdout: 'Permission denied\n',
        });
      expect(await runFenceXvm(first, 'molly-2', '-H', 'molly', '-o', 'off')).toMatchObject({ code: 1 });
      expect(
        await runFenceXvm(
          { ...second, fencing: { ...second.fencing, key: first.fencing.key } },
          'molly',
          '-H',
          'molly-2',
          '-o',
          'off',
        ),
      ).toMatchObject({ code: 1, stdout: expect.stringContaining('Timed out') });
      expect(await listDomains()).toBe(running);
      // Each lab can list and fence its own guests.
      expect((await runFenceXvm(second, 'molly-2', '-o', 'list')).stdout).toMatch(/^molly-2 .*\nfrederick-2 .*\n$/);
      expect(await runFenceXvm(second, 'molly-2', '-H', 'frederick-2', '-o', 'reboot')).toMatchObject({ code: 0 });
      expect(await listDomains()).not.toBe(running);

      // Destroying one lab leaves the other intact.
      const destroyRun = await runInProcess(second, directory, { chapters: [destroyChapter(second)], all: allGuests });
      expect(destroyRun.failed).toEqual([]);
      expect(await runInProcess(first, directory, { all: allGuests })).toMatchObject({ changed: 0, failed: [] });
      // Ignore directories, whose entries have a mode but no content.
      const leftovers = Object.entries(snapshotTree(join(directory, 'dom0'))).filter(
        ([path, text]) => /second|molly-2|frederick-2/.test(path) && !/console|log/.test(path) && !text.endsWith(' '),
      );
      expect(leftovers).toEqual([]);
      expect(readFileSync(join(directory, 'dom0/etc/xen/molly'), 'utf8')).toContain('the lab lolcats');
    } finally {
      cleanUp();
    }
  },
);
