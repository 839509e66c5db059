import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { recipes } from '../../recipes/index.ts';
import { destroy } from '../../recipes/runs/destroy.ts';
import { down } from '../../recipes/runs/down.ts';
import { labReader, readLab } from '../../src/drivers/read-lab.ts';
import type { Lab } from '../../src/config/lab.ts';
import { hostPaths } from '../../src/config/paths.ts';
import { type BasicChange, sayChange } from '../../src/model/change.ts';
import type { Chapter } from '../../src/model/step.ts';
import { readExistingGuests } from '../../src/steps/domain-file.ts';
import { scratch } from '../cli/process.ts';
import { type SeedOptions, SimulatedHosts, seedSimulated } from '../simulator/host/index.ts';
import { course } from '../simulator/trees.ts';

/* The dry run must show each change of the real run, in the same step. */

/** The lines that name a change: its command or path, or each part of what it says. */
function linesOf(change: BasicChange): readonly string[] {
  if (change.is === 'wait') return [];
  if (change.is === 'file') return [change.path];
  if (change.is === 'command') return [change.argv.join(' ')];
  // An act that copies files into a disk also lists its requests for debugfs.
  return change.says.startsWith('copy these files') ? change.says.split('; ') : [change.says];
}

/** The words that a description in the dry run must contain, so that it stands for this line of the real run. */
function wordsOf(line: string): readonly string[] {
  const [program = '', argument = ''] = line.split(' ');
  // /etc/rc.d/rc3.d/S21cman is the link that starts cman at boot.
  const service = /^\/etc\/rc\.d\/.*\/[SK]\d\d(.+)/.exec(argument)?.[1];
  if (service !== undefined) return ['turn off at boot', service];
  if (line.includes('apt-get install')) return ['install', line.slice(line.lastIndexOf(' '))];
  if (line.startsWith('wait until')) return [];
  return program === 'rm' ? ['remove', argument] : [program];
}

function isShown(line: string, planned: readonly BasicChange[]): boolean {
  const exact = planned.flatMap(linesOf);
  const descriptions = planned.filter(({ is }) => is === 'act').map(sayChange);
  // The options at the end of this command depend on the installed version, as its comment in the dry run says.
  if (exact.includes(line.replace(/^(fence_xvmd.*) -I \S+ -U \S+$/, '$1')) || exact.includes(line)) return true;
  return descriptions.some((says) => wordsOf(line).every((word) => says.includes(word)));
}

/** A simulated host. `run` makes a dry run and a real run of a lab.yaml there. */
async function freshHost(seed: SeedOptions) {
  const directory = scratch();
  await seedSimulated(directory, seed);
  const hostsOf = (lab: Lab) => {
    const { loginKey: key, knownHosts } = hostPaths(lab);
    const guests = [...lab.guests, ...lab.leaving];
    return new SimulatedHosts({ directory, guests, login: { key, knownHosts }, bootTime: 40 });
  };
  async function run(text: string, chaptersOf: (lab: Lab) => readonly Chapter[] = recipes) {
    const first = readLab(text, 'lab.yaml');
    const existing = await readExistingGuests(hostsOf(first).host(first.firstHost.name), first);
    const lab = labReader(text, 'lab.yaml')({ existing });
    const dry = await course(hostsOf(lab), chaptersOf(lab), { dry: true });
    const real = await course(hostsOf(lab), chaptersOf(lab));
    expect([...dry.failed, ...real.failed]).toEqual([]);
    expect(real.steps.some(({ changes }) => changes.length > 0)).toBe(true);
    const planned = (id: string) => dry.steps.find((step) => step.id === id)?.changes ?? [];
    const notShown = real.steps.flatMap(({ id, changes }) =>
      changes.flatMap(linesOf).flatMap((line) => (isShown(line, planned(id)) ? [] : `${id}: ${line}`)),
    );
    return { planned, notShown };
  }
  return { run };
}

const redHat = { era: 'red-hat', hostname: 'ayanami' } as const;

test('the dry run of the cookbook’s lab shows the changes inside disks and guests that do not exist yet', async () => {
  const { run } = await freshHost(redHat);

  const { planned, notShown } = await run(readFileSync('examples/document.yaml', 'utf8'));

  expect(notShown).toEqual([]);
  expect(planned('5.disk-molly').map(sayChange)).toEqual(
    expect.arrayContaining([
      expect.stringMatching(/^remove, if the image has them: .*\/etc\/udev\/rules.d\/70-persistent-net.rules/),
      'turn off at boot: cman, clvmd, gfs2, rgmanager, qdiskd, NetworkManager',
    ]),
  );
  expect(planned('10.fstab-molly').map(sayChange)).toContain(
    'have this line in /etc/fstab: /dev/xvdc /shared gfs2 defaults,noatime,nodiratime 0 0',
  );
});

const installed = (release: string) => `toolstack: xm
image: {size: 2G, install: {virtInstall: {location: 'http://ayanami.example/${release}'}}}
disks: {quorum: {size: 10M}, shared: {size: 2400M}}`;
const debian = 'image: {size: 1G}\ndisks: {quorum: {size: 10M}, shared: {size: 400M}}';

const stacks: readonly (readonly [name: string, seed: SeedOptions, settings: string])[] = [
  [
    'cman on Red Hat 5',
    redHat,
    `${installed('rhel5')}
cluster: {stack: cman, services: {test: {}}, tieBreaker: quorum-disk}
dom0Cluster: {name: londesktop, node: ayanami}
fencing: {address: 225.0.0.13}`,
  ],
  ['cman on Red Hat 6', redHat, `${installed('rhel6')}\ncluster: {stack: cman}\ndom0Cluster: none`],
  ['Pacemaker on Xen', {}, debian],
  ['Pacemaker on KVM', { kvm: true }, `${debian}\nhypervisor: kvm\ncluster: {tieBreaker: quorum-disk}`],
  ['no cluster', {}, `${debian}\ncluster: {stack: none}`],
];

test.each(stacks)(
  'with %s, each dry run in the life of a lab shows all changes',
  { tags: 'slow' },
  async (_, seed, settings) => {
    const { run } = await freshHost(seed);
    const setup = seed.era ? '' : ', setup: {packages: [zstd], run: [touch /root/one]}';
    const withGuests = (names: string) =>
      `guests: {${names.replaceAll(/\w+/g, `$&: {memory: 128M${setup}}`)}}\n${settings}`;
    const notShown = async (...args: Parameters<typeof run>) => (await run(...args)).notShown;

    expect(await notShown(withGuests('a, b, c, d')), 'a new lab').toEqual([]);
    expect(await notShown(withGuests('a, b, c, e')), 'a guest replaces another').toEqual([]);
    expect(await notShown(withGuests('a, b, c, e'), (lab) => [down(lab)]), 'down').toEqual([]);
    expect(await notShown(withGuests('a, b, c, f, g, h')), 'guests come and go while the lab is down').toEqual([]);
    expect(await notShown(withGuests('a, b, c, f, g, h'), (lab) => [destroy(lab)]), 'destroy').toEqual([]);
  },
);

/** Steps in a new guest that only check or wait, or that repair a cluster that runs already. */
const changeNothingNew = [
  /^6\.verify-/,
  /^9\.(packages|nodes|sbd-watches|fencer)-/,
  /^9\.(version|journals|members|quorate|quorum-votes|controller|online(-\d+)?|former|fencing-started)$/,
  /^10\.(journals|mounted)$/,
];

// This also covers labs that the simulator cannot run.
test.each([
  ['the cookbook’s lab', readFileSync('examples/document.yaml', 'utf8')],
  ['containers', 'hypervisor: container\nguests: {a: {}, b: {}}\nsetup: {run: [date]}'],
  ['fence devices', 'hypervisor: kvm\nguests: {a: {}, b: {}}\nfencing: {device: [ipmi, sbd]}'],
  ['a large cluster', `hypervisor: kvm\nguests: {${Array.from({ length: 20 }, (_, n) => `n${String(n)}: {}`).join()}}`],
])('with %s, each step that changes a new guest tells the dry run what it foresees', (_, text) => {
  const lab = readLab(text, 'lab.yaml');
  const steps = recipes(lab).flatMap(({ steps }) => steps.filter((node) => 'missing' in node));

  const silent = steps.filter(
    ({ on, foreseen = [] }) => lab.guests.some(({ name }) => name === on) && foreseen.length === 0,
  );

  expect(silent.map(({ id }) => id).filter((id) => !changeNothingNew.some((kind) => kind.test(id)))).toEqual([]);
});
