import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { openLabContext } from '../../../src/labs/open.ts';
import { executeRun } from '../../../src/engine/scheduler.ts';
import type { Failure } from '../../../src/model/event.ts';
import { noCluster, expectSuccess, parseSteps, parseSummary } from '../lab.ts';
import { destroyHost, env, createHost, onHost, snapshotKvmHost, createRemoteLab } from './kvm-host.ts';
import { buildUpChapters } from '../../../src/api/up-chapters.ts';
import { places } from '../../../src/places/index.ts';

/* `lab up --host qemu+ssh://…/system` on a shared KVM host. The tests build on each other. */

const { lab, file, write: writeLab, shown } = createRemoteLab('visitor');
const write = (...lines: readonly string[]) => writeLab(...lines, noCluster);
const up = (...options: readonly string[]) => lab('up', '--yes', ...options);
const guests = 'guests: {molly: {}, frederick: {}}';
const network = '{bridge: virbr8, subnet: 192.168.78.0/24}';
const hostSettings = [`network: ${network}`, 'fencing: {port: 1230, key: /etc/cluster/visitor.key}'];
const virsh = 'virsh -q -c qemu:///system';
const combineOutput = ({ stdout, stderr }: { readonly stdout: string; readonly stderr: string }) => stdout + stderr;
const nothingToDo = { changed: 0, later: 0, failed: 0 };

describe('a KVM host with unmanaged domains and networks', () => {
  let before: readonly string[];

  beforeAll(async () => {
    await createHost();
    before = await snapshotKvmHost();
  });

  afterAll(destroyHost);

  it.each([
    [
      'defaults that conflict with the host',
      '',
      1,
      [
        'network: { bridge: virbr8, subnet: 192.168.78.0/24 }',
        'apt-get install mmdebstrap',
        '/etc/cluster/fence_xvm.key',
        'set fencing.port in lab.yaml to another port (such as 1230)',
        'lab up --adopt frederick',
      ],
    ],
    [
      'an invalid lab.yaml',
      'network: {subnet: 192.168.78.0}',
      2,
      ['visitor.yaml:4:19: network.subnet: found "192.168.78.0"'],
    ],
  ])('lab up rejects %s, suggests a fix and changes nothing', async (_, network, code, expectedLines) => {
    write(guests, network);
    const refused = await up();
    expect(refused.code).toBe(code);
    for (const line of expectedLines) expect(combineOutput(refused)).toContain(line);
    expect(await snapshotKvmHost()).toEqual(before);
  });

  it('lab does not assign an address to an unmanaged bridge', async () => {
    write('guests: {ann: {}}', 'network: {bridge: br-others}');
    for (const refused of [await up(), await lab('doctor', '--fix')]) {
      expect(refused.code).toBe(1);
      expect(combineOutput(refused)).toContain('br-others has no address in 192.168.77.0/24');
    }
    expect(await snapshotKvmHost()).toEqual(before);
  });

  it('lab rejects an address that is in use on the bridge', async () => {
    write('guests: {ann: {}}', 'network: {bridge: br-others, subnet: 10.99.0.0/24}');
    const plan = parseSteps(await up('--dry-run', '--json'));
    expect(plan.find(({ id }) => id === '4.unique')?.error?.message).toMatch(
      /^ann is off, but its address 10\.99\.0\.11 is in use by /,
    );
  });

  it('lab rejects an address that libvirt has reserved for a stopped VM', async () => {
    write('guests: {ann: {}}', 'network: {bridge: virbr0, subnet: 192.168.122.0/24}');

    const plan = parseSteps(await up('--dry-run', '--json'));

    expect(plan.find(({ id }) => id === '4.unique')?.error?.message).toContain(
      "the DHCP server on virbr0 has reserved ann's address 192.168.122.11 for 52:54:00:aa:bb:01",
    );
  });

  it('lab prints an install command instead of installing packages', async () => {
    write(guests, ...hostSettings);
    const refused = await up('--adopt', 'frederick');
    expect(refused.code).toBe(1);
    expect(await snapshotKvmHost()).toEqual(before);
    const [, installCommand = ''] = /to install them, run this on \S+: (.*)/.exec(combineOutput(refused)) ?? [];
    await onHost(`yes | { ${installCommand}; }`);
    before = await snapshotKvmHost();
  });

  it('lab up changes nothing unmanaged except the adopted domain', async () => {
    const first = await up('--json', '--yes', '--adopt', 'frederick');
    expectSuccess(first);
    const after = new Set(await snapshotKvmHost());
    // Without a querier, the bridge would soon stop delivering fence requests. lab destroy disables it again.
    expect(before.filter((item) => !after.has(item) && !item.includes('frederick'))).toEqual([
      '/sys/class/net/virbr8/bridge/multicast_querier:0',
    ]);
    expect(parseSummary(await up('--json'))).toMatchObject(nothingToDo);
  });

  it('lab keeps keys out of its output, debug log and journal', async () => {
    const keys = await onHost(
      'cd /var/lib/cluster-lab/visitor; ' +
        'for key in /etc/cluster/visitor.key $(ls | grep -E "(authkey|_ed25519)$"); do base64 -w 0 $key; echo; done',
    );
    const text = shown();
    expect(text).toContain('/etc/cluster/visitor.key');
    for (const key of keys
      .trim()
      .split('\n')
      .map((line) => Buffer.from(line, 'base64')))
      for (let offset = 0; offset + 30 <= key.length; offset += 30)
        for (const encoding of ['latin1', 'hex', 'base64'] as const)
          expect(text.includes(key.toString(encoding, offset, offset + 30))).toBe(false);
  });

  it('lab status reports whether the guests use KVM', async () => {
    const { stdout } = await lab('status', '--json');
    const isKvm = (await onHost(`${virsh} dumpxml molly`)).startsWith("<domain type='kvm'");
    expect(JSON.parse(stdout)).toMatchObject({ accelerator: isKvm ? 'kvm' : 'emulation' });
  });

  it('lab treats truncated command output as an error', async () => {
    const truncatingVirsh = '#!/bin/sh\\n/usr/bin/virsh "$@" | head -c 3000\\n';
    await onHost(`printf '${truncatingVirsh}' > /usr/local/bin/virsh; chmod 755 /usr/local/bin/virsh`);
    const plan = parseSteps(await up('--dry-run', '--json'));
    await onHost('rm /usr/local/bin/virsh');
    expect(plan.filter(({ verdict }) => verdict === 'change')).toEqual([]);
    expect(plan.filter(({ verdict }) => verdict === 'failed')).not.toEqual([]);
  });

  it('lab asks before overwriting an edited managed file and keeps a backup', async () => {
    const conf = '/etc/fence_virt-visitor.conf';
    const original = await onHost(`cat ${conf}`);
    await onHost(`sed -i 's/name = "visitor"/name = "edited"/' ${conf}`);
    const unapproved = await lab('up');
    expect(unapproved.code).toBe(1);
    expect(unapproved.stderr).toContain(`${conf} was edited manually`);
    expect(await onHost(`cat ${conf}`)).not.toBe(original);
    expectSuccess(await up());
    expect(await onHost(`cat ${conf}`)).toBe(original);
    // lab destroy leaves this backup.
    expect(await onHost(`cat ${conf}.by-hand-*; rm ${conf}.by-hand-*`)).toContain('name = "edited"');
  });

  it('a domain whose name ends in a space is not mistaken for a guest', async () => {
    const xml = "<domain type='qemu'><name>molly </name><memory>65536</memory><os><type>hvm</type></os></domain>";
    await onHost(`echo "${xml}" | ${virsh} define /dev/stdin`);
    const [status, plan] = [await lab('status', '--json'), await up('--dry-run', '--json')];
    await onHost(`${virsh} undefine 'molly '`);
    expect((JSON.parse(status.stdout) as { guests: unknown[] }).guests[0]).toMatchObject({
      name: 'molly',
      domain: 'running',
    });
    expect(parseSteps(plan).filter(({ verdict }) => verdict === 'failed')).toEqual([]);
  });

  it('lab does not write to the disk of a guest with a snapshot or saved state', async () => {
    const plan = async () => {
      const run = await up('--dry-run', '--json');
      const getVerdict = (id: string) => parseSteps(run).find((step) => step.id === id)?.verdict;
      return {
        disk: getVerdict('5.disk-molly'),
        define: getVerdict('6.define-molly'),
        boot: getVerdict('6.boot-molly'),
      };
    };
    // libvirt refuses snapshots of shared disks.
    const skipSharedDisks = '--diskspec vdb,snapshot=no --diskspec vdc,snapshot=no';
    await onHost(
      `${virsh} snapshot-create-as molly nightly --disk-only ${skipSharedDisks}; ${virsh} managedsave molly`,
    );
    const { stdout } = await lab('status', '--json');
    expect((JSON.parse(stdout) as { guests: unknown[] }).guests[0]).toMatchObject({ name: 'molly', domain: 'saved' });
    expect(await plan()).toEqual({ disk: 'met', define: 'met', boot: 'change' });
    // To libvirt, this looks like `virsh save` to a file, which could still be restored.
    await onHost(`${virsh} managedsave-remove molly`);
    expect(await plan()).toEqual({ disk: 'met', define: 'met', boot: 'failed' });
    await onHost(`${virsh} start molly; ${virsh} destroy molly`);
    expect(await plan()).toEqual({ disk: 'met', define: 'met', boot: 'change' });
  });

  it('lab up reattaches the guests after their network is restarted', async () => {
    await onHost(`for verb in net-destroy net-start; do ${virsh} $verb guests; done`);
    expectSuccess(await up('--only', '0'));
    expect(await onHost('ls /sys/class/net/virbr8/brif')).toContain('vnet');
    // The bridge runs the spanning tree protocol, so a new port forwards nothing in its first seconds.
    const login = async () => expect((await lab('ssh', 'frederick', '--', 'true')).code).toBe(0);
    await vi.waitFor(login, { timeout: 120_000, interval: 500 });
  });

  it('lab asks before overwriting an edited file in a guest and keeps a backup', async () => {
    const disk = '/guests/frederick.img';
    const readHostname = () => onHost('cat /etc/hostname || echo none');
    const hostname = await readHostname();
    const link = 'ln -sf /proc/1/root/etc/hostname /etc/hostname';
    expectSuccess(await lab('ssh', 'frederick', '--', `sed -i 's/localhost/& printer/' /etc/hosts; ${link}; sync`));
    await onHost(`${virsh} destroy frederick`);
    expect(await lab('up', '--only', '5')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('frederick:/etc/hosts was edited manually'),
    });
    expectSuccess(await up('--only', '5'));
    expect(await onHost(`debugfs -R 'cat /etc/hosts' ${disk}`)).not.toContain('printer');
    const backup = `$(debugfs -R 'ls -p /etc' ${disk} | grep -o 'hosts\\.by-hand-[0-9a-f]*')`;
    expect(await onHost(`debugfs -R "cat /etc/${backup}" ${disk}`)).toContain('printer');
    expect(await onHost(`debugfs -R 'cat /etc/hostname' ${disk}`)).toContain('frederick');
    expect(await readHostname()).toBe(hostname);
  });

  it('a boot failure is reported with the last lines of console output', async () => {
    const log = '/var/log/libvirt/qemu/guest-frederick.log';
    await onHost(
      `mkfs.ext4 -q -F /guests/frederick.img; ${virsh} start frederick; ` +
        `until tail -n 15 ${log} | grep -q 'Kernel panic'; do sleep 1; done`,
    );
    const failures = await bootWithoutWaiting('frederick');
    expect(failures).toMatchObject([
      { message: expect.stringMatching(/^timed out after \d+ s: frederick has not booted$/) },
    ]);
    expect(failures[0]?.detail?.join('\n')).toMatch(/last lines of console output:[^]*Kernel panic/);
  });

  it("lab destroy restores the host and keeps the user's copies of a guest and a disk", async () => {
    // Mimic virt-clone: change the name and let libvirt generate a UUID and MAC address.
    const clone = "sed -e 's#<name>frederick#<name>keepme#' -e '/<uuid>/d' -e '/<mac /d'";
    await onHost(`${virsh} dumpxml --inactive frederick | ${clone} | ${virsh} define /dev/stdin`);
    await onHost('cp -a /guests/quorum.dsk /guests/keepme.dsk');
    expect((await lab('destroy')).stderr).toContain('/guests/shared.dsk, also used by keepme (not part of this lab)');
    expectSuccess(await lab('destroy', '--yes'));
    await onHost(`${virsh} undefine keepme && rm /guests/keepme.dsk`);
    expect(await snapshotKvmHost()).toEqual(before);
    expect(await onHost('ls /var/log/libvirt/qemu')).not.toContain('guest-');
  });
});

/** Runs the step that boots a guest, with a timeout of 0 instead of four minutes. */
async function bootWithoutWaiting(guest: string): Promise<readonly Failure[]> {
  for (const name of ['PATH', 'XDG_STATE_HOME', 'TMPDIR'] as const) vi.stubEnv(name, env[name]);
  const context = await openLabContext({ file, places });
  const { hosts, journal } = context;
  const failures: Failure[] = [];
  await executeRun({
    lab: 'visitor',
    where: '',
    hosts,
    journal,
    evidenceStore: journal,
    timeoutScale: async () => 0,
    chapters: buildUpChapters(context).map((chapter) => ({
      ...chapter,
      steps: chapter.steps.filter(({ id }) => id === `6.boot-${guest}`),
    })),
    emit: (event) => {
      if (event.event === 'step' && event.failure) failures.push(event.failure);
    },
  });
  await hosts.close();
  return failures;
}
