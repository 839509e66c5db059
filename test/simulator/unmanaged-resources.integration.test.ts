import { chmodSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { destroyChapter } from '../../recipes/runs/destroy.ts';
import { stopGuestsChapter } from '../../recipes/runs/down.ts';
import { buildRecipeChapters } from '../../recipes/index.ts';
import { places } from '../../src/places/index.ts';
import { loadLabByName } from '../../src/labs/stored-lab.ts';
import { loadLabConfig } from '../../src/labs/lab-file.ts';
import { parseOwnershipMarker, addMarkerChecksum } from '../../src/formats/ownership-marker.ts';
import type { Lab } from '../../src/config/lab.ts';
import { parseDomainXml } from '../../src/places/simulator/domain-xml.ts';
import type { SimulatorState } from '../../src/places/simulator/state.ts';
import { getCookbookLab, createRedHatWorld, type TestWorld } from './red-hat/world.ts';
import { type TestRunResult, runTestChapters, snapshotDom0Files } from './run-chapters.ts';
import { createKvmWorld, kvmLab, createRunningKvmLab } from './kvm-world.ts';

// Unmanaged resources that block `lab up` cause an error before any change, with a hint on how to adopt them.

const cookbookLab = getCookbookLab();

/** The smallest disk that can be adopted: it has an ext superblock's magic number. */
const formattedDisk = Buffer.alloc(2048).fill('53ef', 1080, 1082, 'hex');

/** Writes a file on dom0, optionally with a lab's ownership marker. */
async function writeDom0File({ at, sh }: TestWorld, path: string, text: string | Buffer, owner?: string) {
  mkdirSync(dirname(at('dom0', path)), { recursive: true });
  writeFileSync(at('dom0', path), text);
  if (owner !== undefined) await sh('dom0', `setfattr -n user.cluster-lab -v ${path}:${owner} ${path}`);
}

const readFenceConfig = (world: TestWorld) => readFileSync(world.at('dom0', 'etc/fence_virt.conf'), 'utf8');
const installToolsCommand = 'apt-get install --yes attr fence-virt fence-virtd mmdebstrap';
const domain = (name: string, extraXml = '') =>
  `<domain type='qemu'><name>${name}</name><uuid>6a1b6f0c-0000-4000-8000-00000000000a</uuid>${extraXml}` +
  "<memory unit='MiB'>128</memory><vcpu>1</vcpu><os><type arch='x86_64' machine='pc'>hvm</type></os>" +
  "<devices><interface type='bridge'><mac address='00:16:3e:77:00:01'/>" +
  "<source bridge='br0'/></interface></devices></domain>";
const otherLabMarker =
  "<metadata><lab:guest xmlns:lab='urn:cluster-lab' lab='dogs' guest='molly' " +
  "uuid='6a1b6f0c-0000-4000-8000-00000000000a' given=''/></metadata>";
const defineDomain = (world: TestWorld, text: string) =>
  world.sh('dom0', 'virsh -c qemu:///system define /dev/stdin', text);

/** Each case gives the conflicting resource, the step that reports it, the message and what must be adopted. */
const unmanagedCases: readonly [string, Lab, (world: TestWorld) => Promise<unknown>, RegExp, readonly string[]][] = [
  [
    'an image',
    kvmLab,
    (world) => writeDom0File(world, '/guests/default.img', 'mine'),
    /^2.default: .*default.img .*was not created by lab/,
    [],
  ],
  [
    'a shared disk',
    kvmLab,
    (world) => writeDom0File(world, '/guests/quorum.dsk', 'x'.repeat(1e7)),
    /^2.quorum: .*was not created by lab/,
    [],
  ],
  [
    'a clone',
    kvmLab,
    (world) => writeDom0File(world, '/guests/molly.img', formattedDisk),
    /^4.clone-molly: .*was not created by lab/,
    ['/guests/molly.img'],
  ],
  [
    'another lab’s clone',
    kvmLab,
    (world) => writeDom0File(world, '/guests/molly.img', formattedDisk, 'dogs'),
    /^4.clone-molly: .*belongs to another lab \(dogs\)/,
    ['/guests/molly.img'],
  ],
  [
    'another lab’s key',
    kvmLab,
    (world) => writeDom0File(world, '/etc/cluster/fence_xvm.key', 'x', 'dogs'),
    /^1.key: .*belongs to another lab \(dogs\)/,
    ['/etc/cluster/fence_xvm.key'],
  ],
  [
    'a world-readable key',
    kvmLab,
    (world) => writeDom0File(world, '/etc/cluster/fence_xvm.key', 'x'),
    /^1.key: .*was not created by lab/,
    ['/etc/cluster/fence_xvm.key'],
  ],
  [
    'a key that only root can read',
    kvmLab,
    async (world) => {
      await writeDom0File(world, '/etc/cluster/fence_xvm.key', 'x');
      chmodSync(world.at('dom0', 'etc/cluster/fence_xvm.key'), 0o600);
    },
    /^1.key: .*was not created by lab/,
    ['/etc/cluster/fence_xvm.key'],
  ],
  [
    'a link to a private key',
    kvmLab,
    async (world) => {
      await writeDom0File(world, '/etc/others.key', 'x');
      chmodSync(world.at('dom0', 'etc/others.key'), 0o600);
      mkdirSync(world.at('dom0', 'etc/cluster'), { recursive: true });
      symlinkSync('../others.key', world.at('dom0', 'etc/cluster/fence_xvm.key'));
    },
    /^1.key: .*was not created by lab/,
    [],
  ],
  [
    'a domain',
    kvmLab,
    (world) => defineDomain(world, domain('molly')),
    /^4.unique: domain molly, which is not part of this lab/,
    ['molly'],
  ],
  [
    'another lab’s domain',
    kvmLab,
    (world) => defineDomain(world, domain('molly', otherLabMarker)),
    /^4.unique: .*belongs to lab "dogs"/,
    ['molly'],
  ],
  [
    'a stopped xm domain',
    cookbookLab,
    (world) => writeDom0File(world, '/etc/xen/rex.cfg', 'name = "molly"\nmemory = 64\n'),
    /^4.unique: domain molly in \/etc\/xen\/rex.cfg, .*be adopted because its config file is not \/etc\/xen\/molly/,
    [],
  ],
  [
    'a hand-written configuration',
    kvmLab,
    (world) => writeDom0File(world, '/etc/fence_virt.conf', 'fence_virtd { }\n'),
    /^7.configuration: .*was not created by lab/,
    ['/etc/fence_virt.conf'],
  ],
  [
    'another lab’s configuration',
    kvmLab,
    (world) => writeDom0File(world, '/etc/fence_virt.conf', '# Written by lab for dogs; lab up …\n'),
    /^7.configuration: .*belongs to another lab \(dogs\)/,
    ['/etc/fence_virt.conf'],
  ],
  [
    'a dom0 cluster',
    cookbookLab,
    (world) => writeDom0File(world, '/etc/cluster/cluster.conf', '<cluster name="x" config_version="7"/>'),
    /^7.configuration: .*cluster.conf already exists and was not created by lab/,
    ['/etc/cluster/cluster.conf'],
  ],
  [
    'an existing domain config file',
    cookbookLab,
    (world) => writeDom0File(world, '/etc/xen/molly', 'name = "molly"\nmemory = 64\nbootloader = "x"\n'),
    /^4.(unique|domain-file-molly): .*not part of this lab|^4.domain-file-molly/,
    ['molly'],
  ],
];

const createWorldForLab = async (lab: Lab): Promise<TestWorld> => {
  if (lab === cookbookLab) return await createRedHatWorld();
  const world = await createKvmWorld();
  await world.sh('dom0', installToolsCommand);
  return world;
};

describe.each(unmanagedCases)('unmanaged: %s', (_, lab, createResource, expectedMessage, adopt) => {
  test('stops lab up before anything is touched, and can be adopted', async () => {
    const world = await createWorldForLab(lab);
    await createResource(world);
    const before = snapshotDom0Files(world.at('dom0', ''));
    const { failed } = await runTestChapters(world.hosts, buildRecipeChapters(lab));
    expect(failed[0]).toMatch(expectedMessage);
    expect(snapshotDom0Files(world.at('dom0', ''))).toEqual(before);
    // Plan lab destroy: none of this belongs to the lab.
    const destroyPlan = await runTestChapters(world.hosts, [destroyChapter(lab)], { dry: true });
    expect(destroyPlan.failed).toEqual([]);
    expect(destroyPlan.steps.filter(({ verdict }) => verdict === 'change')).toEqual([]);
    if (adopt.length === 0) return;
    const adopted = await runTestChapters(world.hosts, buildRecipeChapters({ ...lab, adopt }), { dry: true });
    expect(adopted.failed).toEqual([]);
    const id = failed[0]?.split(':')[0] ?? '';
    const changed = adopted.steps.filter(({ verdict }) => verdict !== 'met').map((step) => step.id);
    const defineStepId = lab === cookbookLab ? '4.domain-file-molly' : '6.define-molly';
    expect(changed).toContain(id === '4.unique' ? defineStepId : id);
  });
});

test.each([
  ['libvirt', kvmLab, (world: TestWorld) => defineDomain(world, domain('molly'))],
  [
    'xm',
    cookbookLab,
    (world: TestWorld) => writeDom0File(world, '/etc/xen/molly', 'name = "molly"\nmemory = 64\nbootloader = "x"\n'),
  ],
])('%s: repeatedly following the first hint adopts a domain and its disk', async (_, lab, createResource) => {
  const world = await createWorldForLab(lab);
  await createResource(world);
  await writeDom0File(world, '/guests/molly.img', formattedDisk);
  const dryRun = (adopt: readonly string[]) =>
    runTestChapters(world.hosts, buildRecipeChapters({ ...lab, adopt }), { dry: true });
  const getHintedAdoptions = ({ steps }: TestRunResult) =>
    String(steps.find(({ failure }) => failure)?.failure?.hint).match(/(?<=--adopt )\S+/g) ?? [];

  const first = await dryRun([]);
  const second = await dryRun(getHintedAdoptions(first));
  const third = await dryRun(getHintedAdoptions(second));

  expect(second.failed).not.toEqual([]);
  expect(third.failed).toEqual([]);
});

test('destroy releases an adopted image, key and configuration', async () => {
  const world = await createWorldForLab(kvmLab);
  await writeDom0File(world, '/guests/quorum.dsk', '', 'dogs');
  await world.sh('dom0', 'dd if=/dev/null of=/guests/quorum.dsk bs=1M count=0 seek=10');
  await writeDom0File(world, '/etc/cluster/fence_xvm.key', 'secret');
  await writeDom0File(world, '/etc/fence_virt.conf', 'fence_virtd { }\n');
  await defineDomain(world, domain('molly'));
  const defined = (await world.sh('dom0', 'virsh dumpxml molly')).stdout;
  const before = snapshotDom0Files(world.at('dom0', ''));
  const adopt = ['/guests/quorum.dsk', '/etc/cluster/fence_xvm.key', '/etc/fence_virt.conf', 'molly'];
  const stepIdPattern = /^[01]\.|^2.quorum|^3.domain-file|4.domain-file-molly|6.define-molly|7.configuration/;
  const chapters = buildRecipeChapters({ ...kvmLab, adopt }).map(({ steps, ...chapter }) => ({
    ...chapter,
    steps: steps.filter(({ id }) => stepIdPattern.test(id)),
  }));
  expect((await runTestChapters(world.hosts, chapters)).failed).toEqual([]);
  expect((await world.sh('dom0', 'virsh dumpxml molly')).stdout).toContain('lab="lolcats"');
  expect(parseOwnershipMarker(readFenceConfig(world))).toEqual({ lab: 'lolcats', intact: true });
  expect((await world.sh('dom0', 'getfattr --only-values -n user.cluster-lab /guests/quorum.dsk')).stdout).toBe(
    '/guests/quorum.dsk:lolcats',
  );
  expect((await runTestChapters(world.hosts, [destroyChapter(kvmLab)])).failed).toEqual([]);
  const {
    '/etc/cluster/fence_xvm.key': keyAfter,
    '/run/cluster-lab': _,
    ...remaining
  } = snapshotDom0Files(world.at('dom0', ''));
  const { '/etc/cluster/fence_xvm.key': keyBefore, ...rest } = before;
  expect(remaining).toEqual(rest);
  expect(keyAfter).toBe(keyBefore?.replace('644', '600'));
  expect((await world.sh('dom0', 'getfattr --only-values -n user.cluster-lab /guests/quorum.dsk')).stdout).toBe(
    '/guests/quorum.dsk:dogs',
  );
  expect(await world.sh('dom0', 'getfattr --only-values -n user.cluster-lab /etc/cluster/fence_xvm.key')).toMatchObject(
    { code: 1 },
  );
  expect((await world.sh('dom0', 'virsh dumpxml molly')).stdout).toBe(defined);
});

describe('a managed file', () => {
  const fenceDaemonChapters = buildRecipeChapters(kvmLab).filter(({ id }) => id === '7');
  const configuration = fenceDaemonChapters.map((chapter) => ({ ...chapter, steps: chapter.steps.slice(0, 1) }));

  test('is rewritten when lab.yaml changes; if edited, it needs confirmation and is backed up', async () => {
    const world = await createWorldForLab(kvmLab);
    const stock = readFenceConfig(world);
    expect((await runTestChapters(world.hosts, configuration)).failed).toEqual([]);
    expect(readFileSync(world.at('dom0', 'etc/fence_virt.conf.before-lab'), 'utf8')).toBe(stock);
    const written = readFenceConfig(world);
    writeFileSync(
      world.at('dom0', 'etc/fence_virt.conf'),
      addMarkerChecksum(written.replace('1229', '1230'), '/etc/fence_virt.conf'),
    );
    expect((await runTestChapters(world.hosts, configuration)).failed).toEqual([]);
    expect(readFenceConfig(world)).toBe(written);

    const edited = written.replace('1229', '4711');
    writeFileSync(world.at('dom0', 'etc/fence_virt.conf'), edited);
    const before = snapshotDom0Files(world.at('dom0', ''));
    const refused = await runTestChapters(world.hosts, configuration);
    expect(refused.failed).toEqual(['7.configuration: /etc/fence_virt.conf has been modified since lab last wrote it']);
    expect(refused.steps[0]?.failure?.hint).toMatch(
      /keep a backup at \/etc\/fence_virt.conf.by-hand-\S+, run: lab up --yes/,
    );
    expect(snapshotDom0Files(world.at('dom0', ''))).toEqual(before);

    const backups: string[] = [];
    const approved = await runTestChapters(world.hosts, configuration, {
      approveOverwrite: async (files) => backups.push(...files.map(({ manualEdit }) => manualEdit?.backup ?? '')) > 0,
    });
    expect(approved.failed).toEqual([]);
    expect(readFenceConfig(world)).toBe(written);
    expect(readFileSync(world.at('dom0', backups[0]?.slice(1) ?? ''), 'utf8')).toBe(edited);

    expect((await runTestChapters(world.hosts, [destroyChapter(kvmLab)])).failed).toEqual([]);
    expect(readFenceConfig(world)).toBe(stock);
  });

  test('is not reported as unmanaged if another run writes it while the packaged file is being checked', async () => {
    const world = await createWorldForLab(kvmLab);
    const dom0 = world.hosts.host('host');
    const { readFile } = dom0;
    vi.spyOn(dom0, 'readFile').mockImplementationOnce(async (path) => {
      const bytes = await readFile(path);
      expect((await runTestChapters(world.hosts, configuration)).failed).toEqual([]);
      return bytes;
    });
    const { steps, failed } = await runTestChapters(world.hosts, configuration, { dry: true });
    expect(failed).toEqual([]);
    expect(steps.map(({ verdict }) => verdict)).toEqual(['change']);
    expect(parseOwnershipMarker(readFenceConfig(world))?.lab).toBe(kvmLab.name);
  });
});

describe('destroy --name', () => {
  const hostOptions = ({ directory }: TestWorld) => ({ places, host: `simulated:${directory}` });

  test('identifies the lab from the copy of its lab.yaml on dom0', async () => {
    const world = await createKvmWorld();
    const text = 'name: dogs\nguests: {rex: {address: 192.168.77.40}}\nimage: {path: /srv/dogs/base.img}\n';
    await writeDom0File(world, '/var/lib/cluster-lab/dogs/lab.yaml', text);
    const lab = loadLabConfig({ chosen: await loadLabByName('dogs', hostOptions(world)) });
    expect([lab.guests[0]?.address, lab.guests[0]?.disk]).toEqual(['192.168.77.40', '/srv/dogs/rex.img']);
  });

  test('refuses a lab that version 1.0.0 created with a host cluster', async () => {
    const world = await createKvmWorld();
    await writeDom0File(
      world,
      '/var/lib/cluster-lab/dogs/lab.yaml',
      'name: dogs\nguests: [rex]\nhostCluster: pacemaker\n',
    );
    await expect(loadLabByName('dogs', hostOptions(world))).rejects.toThrow(
      'the lab was built with "hostCluster: pacemaker"',
    );
  });

  test('assumes the default disk location if the copy is damaged', async () => {
    const world = await createKvmWorld();
    await writeDom0File(world, '/var/lib/cluster-lab/dogs/lab.yaml', 'name: [');
    const lab = loadLabConfig({ chosen: await loadLabByName('dogs', hostOptions(world)) });
    expect([lab.name, lab.image.path]).toEqual(['dogs', '/guests/default.img']);
    await expect(loadLabByName('../dogs', hostOptions(world))).rejects.toThrow(
      /found "..\/dogs", expected a name of 1 to 32/,
    );
  });
});

test('libvirt: lab asks before adopting a running domain with a guest’s name and UUID', async () => {
  const world = await createRunningKvmLab();
  const xml = (await world.sh('dom0', 'virsh dumpxml molly')).stdout.replace(/<metadata>[^]*<\/metadata>/, '');
  await runTestChapters(world.hosts, [stopGuestsChapter(kvmLab)]);
  await world.sh('dom0', 'virsh define /dev/stdin', xml);
  await world.sh('dom0', 'virsh start molly');
  const domainId = await world.sh('dom0', 'virsh domid molly');
  const destructiveChanges: string[] = [];
  const approveDestructive = async (listed: readonly string[]) => void destructiveChanges.push(...listed);

  const refused = await runTestChapters(world.hosts, buildRecipeChapters(kvmLab));
  const adopted = await runTestChapters(world.hosts, buildRecipeChapters({ ...kvmLab, adopt: ['molly'] }), {
    approveDestructive,
  });

  expect(refused.failed[0]).toMatch(/domain molly, which is not part of this lab/);
  expect(adopted.failed).toEqual([]);
  expect(destructiveChanges.join('\n')).toMatch(/^the running state of molly.*\nthe definition of domain molly/);
  expect(await world.sh('dom0', 'virsh domid molly')).not.toEqual(domainId);
});

test('down never stops an unmanaged domain, whatever its name', async () => {
  const world = await createKvmWorld();
  await defineDomain(world, domain('molly'));
  const path = world.at('', 'state.json');
  const state = JSON.parse(readFileSync(path, 'utf8')) as SimulatorState;
  const runtimeState = { state: 'running', since: 0, services: {}, loaded: {} };
  const xml = domain('molly');
  const running = { id: 7, by: 'libvirt', xml, domain: parseDomainXml(xml), ...runtimeState };
  writeFileSync(path, JSON.stringify({ ...state, running: { molly: running } }));
  const stop = stopGuestsChapter(kvmLab).steps.filter(({ id }) => id === 'down.stop-molly');
  const { failed } = await runTestChapters(world.hosts, [
    { id: 'down', title: '', steps: stop.map((step) => ({ ...step, after: [] })) },
  ]);
  expect(failed).toEqual(['down.stop-molly: domain molly already exists and was not created by lab']);
  expect((await world.sh('dom0', 'virsh domstate molly')).stdout).toBe('running\n\n');
});
