import { expect, test } from 'vitest';
import { destroyChapter } from '../../recipes/runs/destroy.ts';
import { stopGuestsChapter } from '../../recipes/runs/down.ts';
import type { SeedOptions } from '../../src/places/simulator/index.ts';
import { createDryRunHost, redHatSeed } from './dry-run-host.ts';

/* The dry run must show each change of the real run, in the same step. */

const redHatSettings = (release: string) => `toolstack: xm
network: {subnet: 10.20.0.0/24}
image: {size: 2G, install: {virtInstall: {location: 'http://ayanami.example/${release}'}}}
disks: {quorum: {size: 10M}, shared: {size: 2400M}}`;
const debianSettings = 'image: {size: 1G}\ndisks: {quorum: {size: 10M}, shared: {size: 400M}}';

const stacks: readonly (readonly [name: string, seed: SeedOptions, settings: string])[] = [
  [
    'cman on Red Hat 5',
    redHatSeed,
    `${redHatSettings('rhel5')}
cluster: {stack: cman, services: {test: {}}, tieBreaker: quorum-disk}
dom0Cluster: {name: londesktop, node: ayanami}
fencing: {address: 225.0.0.13}`,
  ],
  ['cman on Red Hat 6', redHatSeed, `${redHatSettings('rhel6')}\ncluster: {stack: cman}\ndom0Cluster: none`],
  ['Pacemaker on Xen', {}, debianSettings],
  ['Pacemaker on KVM', { kvm: true }, `${debianSettings}\nhypervisor: kvm\ncluster: {tieBreaker: quorum-disk}`],
  ['no cluster', {}, `${debianSettings}\ncluster: {stack: none}`],
];

test.each(stacks)('with %s, every dry run in a lab’s lifecycle shows all changes', async (_, seed, settings) => {
  const { run } = await createDryRunHost(seed);
  const setup = seed.era ? '' : ', setup: {packages: [zstd], run: [touch /root/one]}';
  const withGuests = (names: string) =>
    `guests: {${names.replaceAll(/\w+/g, `$&: {memory: 128M${setup}}`)}}\n${settings}`;
  const listUnplanned = async (...args: Parameters<typeof run>) => (await run(...args)).notShown;

  expect(await listUnplanned(withGuests('a, b, c, d')), 'a new lab').toEqual([]);
  expect(await listUnplanned(withGuests('a, b, c, e')), 'a guest replaces another').toEqual([]);
  expect(await listUnplanned(withGuests('a, b, c, e'), (lab) => [stopGuestsChapter(lab)]), 'down').toEqual([]);
  expect(await listUnplanned(withGuests('a, b, c, f, g, h')), 'guests come and go while the lab is down').toEqual([]);
  expect(await listUnplanned(withGuests('a, b, c, f, g, h'), (lab) => [destroyChapter(lab)]), 'destroy').toEqual([]);
});
