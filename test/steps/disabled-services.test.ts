import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { getPrimaryGuest } from '../../src/config/lab.ts';
import { getGuestImageSpec } from '../../src/drivers/index.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { addImagePackagesCommand } from '../../src/steps/images/debian-image.ts';
import { describeChange } from '../../src/model/change.ts';
import { ensureGuestSetup } from '../../src/steps/guest-setup.ts';
import { assertDefined } from '../../src/util/assert-defined.ts';
import { createTempDirectory } from '../cli/process.ts';
import { createRunningLab, getWorldReaders, type TestWorld } from '../simulator/world.ts';
import { resolveGuestImage } from '../../src/places/sandbox/chapter.ts';

const preset = '/etc/systemd/system-preset/10-cluster-lab-pcs.preset';
const presetText = 'disable pcsd.service\ndisable pcsd-ruby.service\n';
const listedForAll = 'guests: {molly: {}, frederick: {}}\nsetup: {packages: [pcs]}';
const listedForMolly = 'guests: {molly: {setup: {packages: [pcs]}}, frederick: {}}';
const notListed = 'guests: {molly: {}, frederick: {}}';

function parseLabWithPcsScript(yaml: string) {
  const directory = createTempDirectory();
  writeFileSync(join(directory, 'resources.sh'), 'pcs resource create a Dummy\n');
  return parseLab(`${yaml}\ncluster: {resources: resources.sh}`, join(directory, 'lab.yaml'));
}

async function planMollySetup({ hosts }: TestWorld, yaml: string): Promise<readonly string[]> {
  const setup = assertDefined(getPrimaryGuest(parseLabWithPcsScript(yaml)).setup, 'the setup');
  return (await ensureGuestSetup('', setup).plan(getWorldReaders(hosts, 'molly'))).map(describeChange);
}

const installation: unknown = expect.stringMatching(/apt-get install .* pcs$/);

test.each([
  [notListed, [`write ${preset}`, installation]],
  [listedForAll, [installation]],
  [listedForMolly, [installation]],
])('a running guest gets the preset only if lab adds pcs: %j', async (yaml, expected) => {
  expect(await planMollySetup(await createRunningLab(), yaml)).toEqual(expected);
});

test.each([listedForAll, listedForMolly])('pcsd is enabled once the user lists pcs: %j', async (yaml) => {
  const world = await createRunningLab();
  await world.hosts.host('molly').writeFile(preset, Buffer.from(presetText), 0o644);

  const changes = await planMollySetup(world, yaml);

  expect(changes).toEqual([installation, 'systemctl enable --now pcsd.service pcsd-ruby.service', `rm -f ${preset}`]);
});

test.each([
  [notListed, true],
  [listedForAll, false],
])('an image that includes pcs has the preset only if lab added pcs: %j', (yaml, expected) => {
  const lab = parseLabWithPcsScript(yaml);

  const { system } = getGuestImageSpec(lab, lab.image);

  expect(system?.files.some(({ path, text }) => path === preset && text === presetText)).toBe(expected);
});

test('the package layer gets the preset, and a failed build suggests installing in the running guests', () => {
  const lab = parseLabWithPcsScript(notListed);
  const { system, layer, image } = resolveGuestImage(lab, lab.image);
  if (!system || 'source' in system) throw new Error('not a Debian image');

  const { argv, explain } = addImagePackagesCommand(system, '/', layer, image.disabledServices);

  expect(argv).toEqual(expect.arrayContaining([preset, presetText]));
  expect(explain?.({ argv, code: 100, stdout: '', stderr: 'dpkg: error' })).toContain('guests.NAME.setup.packages');
});
