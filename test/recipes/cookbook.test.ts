import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { buildRecipeChapters } from '../../recipes/index.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { describeChange } from '../../src/model/change.ts';
import { createTempDirectory } from '../cli/process.ts';
import { seedSimulatedHost } from '../../src/places/simulator/index.ts';
import { openWorld } from '../simulator/red-hat/world.ts';
import { runTestChapters } from '../simulator/run-chapters.ts';

/* A cookbook reader must be able to find a step by searching recipes/ for its command. */

const files = readdirSync('recipes', { encoding: 'utf8', recursive: true }).filter((name) => name.endsWith('.ts'));
const recipeTexts = files.map((name) => readFileSync(`recipes/${name}`, 'utf8'));

/** The reader's search term, the step's id prefix and the step's expected dry-run output. */
const cookbook: readonly (readonly [searchTerm: string, id: string, expectedOutput: string])[] = [
  ['you must create a cluster of one', '7.configuration', 'write /etc/cluster/cluster.conf'],
  ['dd if=/dev/urandom of=/etc/cluster/fence_xvm.key bs=4k count=1', '1.key', 'dd if=/dev/urandom'],
  ['mkdir /guests', '2.directory', 'mkdir -p /guests'],
  ['dd if=/dev/zero of=/guests/default.img bs=1M count=10240', '2.default', 'of=/guests/default.img'],
  ['dd if=/dev/zero of=/guests/quorum.dsk bs=1M count=10', '2.', 'of=/guests/quorum.dsk'],
  ['dd if=/dev/zero of=/guests/shared.dsk bs=1M count=10240', '2.', 'of=/guests/shared.dsk'],
  ['virt-install', '3.install', 'virt-install --paravirt'],
  ['cp /guests/default.img /guests/molly.img', '4.clone', '/guests/default.img /guests/molly.img'],
  ['cp /etc/xen/Default /etc/xen/molly', '4.domain-file', 'write /etc/xen/molly'],
  ['uuidgen', '4.domain-file', 'write /etc/xen/molly'],
  ['xm create', '6.boot', 'xm create /etc/xen/molly'],
  ['/etc/sysconfig/network-scripts/ifcfg-eth0', '5.disk', 'ifcfg-eth0'],
  ['Install the cluster packages', '9.packages', ''],
  ['turned off at boot', '5.disk', 'from starting at boot'],
  ['chkconfig', '5.disk', 'from starting at boot'],
  ['Be sure to use fence_xvm as the agent', '9.configuration', 'write /etc/cluster/cluster.conf'],
  ['Copy /etc/cluster/fence_xvm.key', '5.disk', '/etc/cluster/fence_xvm.key'],
  ['/etc/init.d/cman start', '7.service', 'service cman start'],
  ['killall fence_xvmd', '8.', 'killall fence_xvmd'],
  ['fence_xvmd -fdddd', '8.', 'fence_xvmd -fdddd'],
  ['fence_xvm -H frederick -ddd -o null', '8.', 'fence_xvm -H frederick -ddd -o null'],
  ['Restart fence_xvmd in the background', '8.', 'restart fence_xvmd in the background'],
  ['Start the cluster software in the Xen guests', '9.', 'service cman start'],
  ['make a GFS file system on /dev/xvdc', '10.file-system', 'mkfs.gfs2'],
  ['mkfs', '10.file-system', 'mkfs.gfs2'],
  ['mount it from both nodes', '10.mounted', 'service gfs2 start'],
];

test.each(cookbook)('"%s" appears in recipes/', (searchTerm) => {
  expect(recipeTexts.join('')).toContain(searchTerm);
});

test.each([
  'dd if=/dev/urandom',
  'virt-install',
  'cp ',
  'xm create',
  'xl create',
  'service cman start',
  'killall fence_xvmd',
  'fence_xvmd -fdddd',
  'fence_xvm .* -o null',
  'mkfs.gfs2',
])('recipes/ contains %s as a command, not just in a comment', (command) => {
  expect(recipeTexts.join('')).toMatch(new RegExp(`^[^/\n]*\\$\`${command}`, 'm'));
});

test('each step matches the cookbook in the cookbook lab', async () => {
  const lab = parseLab(readFileSync('examples/document.yaml', 'utf8'), 'document.yaml');
  const directory = createTempDirectory();
  await seedSimulatedHost(directory, { era: 'red-hat', hostname: 'ayanami' });

  const { steps } = await runTestChapters(openWorld(directory, 40, lab).hosts, buildRecipeChapters(lab), { dry: true });

  const isShown = (id: string, expectedOutput: string) =>
    steps.some(
      (step) => step.id.startsWith(id) && step.changes.map(describeChange).join('\n').includes(expectedOutput),
    );
  expect(cookbook.filter(([, id, expectedOutput]) => !isShown(id, expectedOutput))).toEqual([]);
});

test('recipe comments do not refer to files', () => {
  expect(recipeTexts.flatMap((text) => text.match(/(\/\/|^ *\/?\*).*(src\/|\w\.ts\b).*/gm) ?? [])).toEqual([]);
});

test.each(files.filter((name) => /(^|\/)\d/.test(name)))('the chapter %s fits on two screens', (name) => {
  expect(readFileSync(`recipes/${name}`, 'utf8').trimEnd().split('\n').length).toBeLessThanOrEqual(100);
});
