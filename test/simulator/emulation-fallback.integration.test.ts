import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { scopeLabToHost } from '../../src/config/lab.ts';
import { buildRecipeChapters } from '../../recipes/index.ts';
import { partialClusterChapter } from '../../recipes/runs/partial-cluster.ts';
import { createStallOptions } from '../../src/api/diagnosis/diagnose-run.ts';
import type { Step, Task } from '../../src/model/step.ts';
import { listDoctorChecks, diagnoseFindings } from '../../src/api/diagnosis/run-checks.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { runTestChapters } from './run-chapters.ts';
import { createTestWorld, getWorldReaders, createPreparedWorld, type TestWorld } from './world.ts';
import { formatHints } from '../../src/model/hint.ts';

const lab = parseLab(
  'hypervisor: kvm\nguests: {molly: {}, frederick: {}}\nimage: {size: 1G}\ncluster: {stack: none}',
  'lab.yaml',
);

beforeEach(() => vi.stubEnv('LAB_ACCEL', undefined));
afterEach(() => vi.unstubAllEnvs());

function withKvm(world: TestWorld): TestWorld {
  mkdirSync(world.at('dom0', 'dev'), { recursive: true });
  writeFileSync(world.at('dom0', 'dev/kvm'), '');
  return world;
}

const createKvmHost = async (desired = lab) => withKvm(await createTestWorld(desired));

const createKvmGuests = () => createPreparedWorld('guests with KVM', lab, (world) => up(withKvm(world)));

/** Simulates a VM with kvm_pvm, where a guest's BIOS runs but its kernel does not. */
const breakKvm = ({ at }: TestWorld) => writeFileSync(at('', 'trouble.json'), '{"kvm": "bios-only"}');

async function up({ hosts }: TestWorld, adopt?: readonly string[]) {
  const { steps, failed } = await runTestChapters(hosts, buildRecipeChapters({ ...lab, adopt }));
  expect(failed).toEqual([]);
  const changes = steps.filter(({ verdict }) => verdict === 'change').flatMap((step) => step.changes);
  return changes.flatMap((change) => ('notice' in change && change.notice ? [change.notice] : []));
}

const readDomainTypes = async ({ sh, at }: TestWorld) =>
  Promise.all(
    lab.guests.map(async ({ name, domainFile }) => {
      const texts = [readFileSync(at('dom0', domainFile), 'utf8'), (await sh('dom0', `virsh dumpxml ${name}`)).stdout];
      return texts.map((text) => /<domain type='(\w+)'/.exec(text)?.[1]).join(' ');
    }),
  );

const bootFailureReason = 'because KVM on host failed to boot the guest kernel: timed out after 10 s';
const switchNotice = 'switching molly, frederick from QEMU emulation to KVM';
const isProbe = ([argv]: readonly [readonly string[], ...unknown[]]) => argv.join().includes('probe-kvm.sh');

async function powerOff({ sh }: TestWorld): Promise<void> {
  for (const { name } of lab.guests) await sh('dom0', `virsh destroy ${name}`);
}

test('guests use KVM if it boots their kernel, and it is not probed again while they respond', async () => {
  const world = await createKvmHost();
  expect(await up(world)).toEqual([]);
  expect(await readDomainTypes(world)).toEqual(['kvm kvm', 'kvm kvm']);

  const read = vi.spyOn(world.hosts.host('host'), 'read');
  expect(await up(world)).toEqual([]);
  expect(read.mock.calls.filter(isProbe)).toEqual([]);
});

test('if KVM starts the BIOS but no kernel, the first lab up emulates the guests and reports why', async () => {
  const world = await createKvmHost();
  breakKvm(world);

  expect(await up(world)).toEqual([`using QEMU emulation for molly, frederick ${bootFailureReason}`]);

  expect(await readDomainTypes(world)).toEqual(['qemu qemu', 'qemu qemu']);
  expect(await up(world)).toEqual([]);
});

test('if KVM cannot boot a kernel, a guest that replaces an adopted domain is also emulated', async () => {
  const world = await createKvmHost();
  await runTestChapters(world.hosts, buildRecipeChapters(lab).slice(0, 1));
  const unmanagedXml = `<domain type='kvm'><name>frederick</name><uuid>11111111-2222-4333-8444-555555555555</uuid>
    <memory unit='MiB'>64</memory><os><type>hvm</type></os><devices/></domain>`;
  expect(await world.sh('dom0', 'virsh define /dev/stdin', unmanagedXml)).toMatchObject({ code: 0 });
  breakKvm(world);

  expect(await up(world, ['frederick'])).toEqual([`using QEMU emulation for molly, frederick ${bootFailureReason}`]);

  expect(await readDomainTypes(world)).toEqual(['qemu qemu', 'qemu qemu']);
});

test.each([
  ['hang silently', 'virsh list', bootFailureReason],
  ['are paused', 'virsh suspend', bootFailureReason],
  ['are off', 'virsh destroy', bootFailureReason],
  ['no longer have /dev/kvm', 'virsh destroy', 'because host has no /dev/kvm'],
  ['hang silently with LAB_ACCEL=tcg', 'virsh list', 'because LAB_ACCEL=tcg disables KVM'],
])(
  'if guests defined with KVM %s, lab doctor reports the cause and lab up emulates them',
  async (condition, command, cause) => {
    const world = await createKvmGuests();
    breakKvm(world);
    if (condition.includes('/dev/kvm')) rmSync(world.at('dom0', 'dev/kvm'));
    if (condition.includes('LAB_ACCEL')) vi.stubEnv('LAB_ACCEL', 'tcg');
    for (const { name } of lab.guests)
      await world.sh('dom0', command === 'virsh list' ? command : `${command} ${name}`);

    const readers = getWorldReaders(world.hosts, 'host');
    const checks = await listDoctorChecks(scopeLabToHost(lab), readers);
    const findings = await Promise.all(checks.map((check) => check.run(readers)));
    expect(formatHints(diagnoseFindings(findings).cause)).toMatchObject({
      name: 'kvm-does-not-work',
      fix: { command: 'lab up' },
    });

    expect(await up(world)).toEqual([`using QEMU emulation for molly, frederick ${cause}`]);
    expect(await readDomainTypes(world)).toEqual(['qemu qemu', 'qemu qemu']);
  },
);

test('diagnosing a slow boot does not probe KVM again', async () => {
  const world = await createKvmGuests();
  await powerOff(world);
  const read = vi.spyOn(world.hosts.host('host'), 'read');

  await createStallOptions({ lab, hosts: world.hosts }, false).findPermanentCause({ on: 'molly' } as Step<Task>);

  expect(read).toHaveBeenCalled();
  expect(read.mock.calls.filter(isProbe)).toEqual([]);
});

test('a guest is emulated after a KVM internal error, but resumes with KVM after a manual pause', async () => {
  const world = await createKvmGuests();
  for (const { name } of lab.guests) await world.sh('dom0', `virsh suspend ${name}`);
  // What QEMU prints in target/i386/kvm/kvm.c.
  writeFileSync(
    world.at('dom0', `${lab.firstHost.consoles}/molly.log`),
    'KVM internal error. Suberror: 1\nEAX=00000000\n',
  );

  expect(await up(world)).toEqual(['using QEMU emulation for molly because KVM on host reported an internal error']);
  expect(await readDomainTypes(world)).toEqual(['qemu qemu', 'kvm kvm']);
});

test('LAB_ACCEL=tcg leaves responsive guests alone', async () => {
  const world = await createKvmGuests();
  vi.stubEnv('LAB_ACCEL', 'tcg');
  expect(await up(world)).toEqual([]);
  expect(await readDomainTypes(world)).toEqual(['kvm kvm', 'kvm kvm']);
});

test.each<readonly [string, (world: TestWorld) => void]>([
  ['LAB_ACCEL=tcg is set', () => void vi.stubEnv('LAB_ACCEL', 'tcg')],
  ['/dev/kvm is gone', ({ at }) => rmSync(at('dom0', 'dev/kvm'))],
  ['KVM cannot boot a kernel', breakKvm],
])('corosync.conf stays the same if %s at the next start', async (_, change) => {
  const loadLab = () =>
    parseLab('hypervisor: kvm\nguests: {molly: {}, frederick: {}}\nimage: {size: 1G}\nstorage: none', 'lab.yaml');
  const world = await createKvmHost(loadLab());
  const readConf = () => readFileSync(world.at('molly', 'etc/corosync/corosync.conf'), 'utf8');
  expect((await runTestChapters(world.hosts, buildRecipeChapters(loadLab()))).failed).toEqual([]);
  const before = readConf();
  for (const { name } of lab.guests) await world.sh('dom0', `virsh destroy ${name}`);

  change(world);

  expect((await runTestChapters(world.hosts, buildRecipeChapters(loadLab()))).failed).toEqual([]);
  expect(await readDomainTypes(world)).toEqual(['qemu qemu', 'qemu qemu']);
  expect(readConf()).toBe(before);
});

test('a lab built without KVM switches to it at the next start, as the dry run shows, after one probe', async () => {
  const world = await createTestWorld(lab);
  await up(world);
  expect(await up(withKvm(world))).toEqual([]);
  await powerOff(world);

  const { steps } = await runTestChapters(world.hosts, buildRecipeChapters(lab), { dry: true });
  expect(steps.find(({ id }) => id === '6.kvm-host')?.changes[0]).toMatchObject({ notice: switchNotice });
  expect(await readDomainTypes(world)).toEqual(['qemu qemu', 'qemu qemu']);

  const read = vi.spyOn(world.hosts.host('host'), 'read');
  expect(await up(world)).toEqual([switchNotice]);
  expect(await readDomainTypes(world)).toEqual(['kvm kvm', 'kvm kvm']);
  expect(read.mock.calls.filter(isProbe)).toHaveLength(1);
});

test.each<readonly [string, (world: TestWorld) => void]>([
  ['LAB_ACCEL=tcg', () => void vi.stubEnv('LAB_ACCEL', 'tcg')],
  ['a missing /dev/kvm', ({ at }) => rmSync(at('dom0', 'dev/kvm'))],
  ['a failed probe', breakKvm],
])('%s affects only one start', async (_, disableKvm) => {
  const world = await createKvmGuests();
  const readFiles = () => lab.guests.map(({ domainFile }) => readFileSync(world.at('dom0', domainFile), 'utf8'));
  const original = readFiles();
  await powerOff(world);
  disableKvm(world);
  await up(world);
  await powerOff(world);
  vi.stubEnv('LAB_ACCEL', undefined);
  writeFileSync(world.at('', 'trouble.json'), '{}');

  expect(await up(withKvm(world))).toEqual([switchNotice]);

  expect(await readDomainTypes(world)).toEqual(['kvm kvm', 'kvm kvm']);
  expect(readFiles()).toEqual(original);
});

test('a template that requests emulation is respected', async () => {
  const world = await createKvmHost();
  await runTestChapters(
    world.hosts,
    buildRecipeChapters(lab).filter(({ id }) => Number(id) <= 3),
  );
  const template = world.at('dom0', `${lab.firstHost.domainFiles}/Default`);
  writeFileSync(template, readFileSync(template, 'utf8').replace("type='kvm'", "type='qemu'"));

  expect(await up(world)).toEqual([]);

  expect(await readDomainTypes(world)).toEqual(['qemu qemu', 'qemu qemu']);
});

test('lab up --without also chooses the accelerator', () => {
  const cluster = parseLab('hypervisor: kvm\nguests: [molly, frederick]', 'lab.yaml');

  expect(partialClusterChapter([], cluster, ['molly']).steps.map(({ id }) => id)).toContain('without.kvm-host');
});
