import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { buildClusterChapters } from '../../../recipes/pacemaker/index.ts';
import { initialCibFile } from '../../../src/drivers/clusters/pacemaker/cib.ts';
import { readClusterProblems } from '../../../src/drivers/cluster-health.ts';
import { formatProblemFixes, listErrors } from '../../../src/drivers/clusters/problems.ts';
import { getDrivers } from '../../../src/drivers/index.ts';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import { filterLabToNodes } from '../../../src/config/nodes.ts';
import { applyChange } from '../../../src/engine/apply.ts';
import { getChildElements, type Element, parseXml } from '../../../src/formats/xml.ts';
import { ShellHost } from '../../../src/hosts/shell-host.ts';
import { assertDefined } from '../../../src/util/assert-defined.ts';
import { describeChange } from '../../../src/model/change.ts';
import type { Argv } from '../../../src/model/host.ts';
import { listChapterSteps } from '../../../src/model/step.ts';
import { diffRunningGuestFiles } from '../../../src/steps/guest-files.ts';
import { getLocalMachine } from '../../../src/places/sandbox/machines.ts';
import { ensureImages } from '../images.ts';
import { expandChanges } from '../../../src/engine/expand.ts';
import { runToExit } from '../../../src/util/run-or-throw.ts';
import { defaultRelease } from '../release.ts';

/*
 * Tests lab's cluster commands against real corosync and Pacemaker. The two nodes are local namespaces rather than
 * guests, so they start in seconds. Their fence agent is a no-op.
 */

const directory = mkdtempSync(join(tmpdir(), 'labtest-'));
const lab = filterLabToNodes(parseLab('guests: { a: {}, b: {} }\nstorage: none', 'lab.yaml'));
const { cluster } = getDrivers(lab);
const nodeProcesses: ChildProcess[] = [];
const hosts = new Map<string, ShellHost>();
const host = (name: string) => hosts.get(name) as ShellHost;

/** Runs a shell script on the first node. */
async function sh(script: string, name = 'a'): Promise<string> {
  const { code, stdout, stderr } = await runToExit(host(name), ['sh', '-c', script]);
  if (code !== 0) throw new Error(`${name}: ${script}: ${stderr || stdout}`);
  return stdout;
}

const boot = `set -e
mount -t overlay -o "lowerdir=$1,upperdir=$2/up,workdir=$2/work" overlay "$2/all"; cd "$2/all"
mount -t proc proc proc; mount --rbind /dev dev; mount -t tmpfs shm dev/shm; mount -t tmpfs run run; hostname "$3"
exec chroot . sleep infinity`;

// The fencer writes the arguments to stdin, one per line.
const agent = `#!/bin/sh
case "$* $(cat)" in *metadata*) ;; *) exit ;; esac
actions=$(for a in on off reboot monitor metadata; do echo "<action name='$a'/>"; done)
echo "<resource-agent name='fence_xvm'><parameters/><actions>$actions</actions></resource-agent>"
`;

beforeAll(async () => {
  const images = await ensureImages('containersWithPcs');
  const root = ['packages-', 'guests-']
    .map((kind) =>
      assertDefined(
        images.find((name) => name.startsWith(kind)),
        'the image',
      ),
    )
    .map((name) => join(getLocalMachine().cache, name, `root/var/lib/cluster-lab-systems/${defaultRelease}/root`))
    .join(':');
  const pids: string[] = [];
  for (const { name } of lab.guests) {
    const nodeDirectory = join(directory, name);
    await execa('mkdir', ['-p', ...['up', 'work', 'all'].map((part) => join(nodeDirectory, part))]);
    const nodeProcess = spawn('unshare', [
      '-mnuip',
      '--fork',
      '--kill-child',
      'sh',
      '-c',
      boot,
      'sh',
      root,
      nodeDirectory,
      name,
    ]);
    nodeProcesses.push(nodeProcess);
    const pid = await vi.waitFor(
      async () => (await execa('pgrep', ['-P', `${nodeProcess.pid}`, '-x', 'sleep'])).stdout,
      9000,
    );
    pids.push(pid);
    const wrap = (argv: Argv): Argv => ['nsenter', '-t', pid, '-m', '-n', '-u', '-i', '-p', '-r', '-w', ...argv];
    hosts.set(name, new ShellHost(name, async () => ({ wrap, isLost: () => false, close: async () => {} })));
  }
  await execa('nsenter', [
    '-t',
    `${pids[0]}`,
    '-n',
    'ip',
    'link',
    'add',
    'eth0',
    'type',
    'veth',
    'peer',
    'eth0',
    'netns',
    `${pids[1]}`,
  ]);
  for (const { name, address } of lab.guests) {
    // The image's files are owned by sandbox UIDs, which setuid programs such as mount(8) would run as.
    await sh('find /etc /usr /var /root "(" -type d -o -perm /6000 ")" -exec chown root: {} +', name);
    await sh('chown -R hacluster:haclient /var/lib/pacemaker /var/log/pacemaker', name);
    await sh(`ip link set lo up; ip address add ${address}/24 dev eth0; ip link set eth0 up`, name);
    for (const file of assertDefined(cluster.guestFiles?.(lab), 'the files'))
      if ('text' in file) await host(name).writeFile(file.path, Buffer.from(file.text), 0o644);
    await host(name).writeFile('/etc/corosync/authkey', Buffer.alloc(256, 'k'), 0o400);
    await host(name).writeFile('/usr/sbin/fence_xvm', Buffer.from(agent), 0o755);
    await host(name).writeFile('/root/cib.xml', Buffer.from(initialCibFile.text), 0o600);
    await sh(`install -o hacluster -g haclient -m 600 /root/cib.xml ${initialCibFile.path}`, name);
    await sh('corosync; setsid pacemakerd > /var/log/pacemakerd 2>&1 &', name);
  }
  await vi.waitFor(() => sh('cibadmin -Q'), { timeout: 60_000, interval: 500 });
});

afterAll(async () => {
  for (const node of hosts.values()) await node.close();
  for (const nodeProcess of nodeProcesses) nodeProcess.kill('SIGKILL');
  rmSync(directory, { recursive: true, force: true });
});

/** Runs the cluster configuration steps of `lab up` and returns the number of changes. */
async function up(text = ''): Promise<number> {
  const desired = {
    ...lab,
    resources: { path: '/own', name: 'own', text: () => text, mode: () => 0o644 },
  };
  const steps = listChapterSteps(buildClusterChapters([], desired));
  let changes = 0;
  for (const step of steps) {
    if (!('plan' in step) || !/^(9\.(online|former|fencing)|resources)/.test(step.id)) continue;
    const check = async () => {
      const changes = await step.plan({ host: host(step.on), on: host });
      return changes.filter((change) => change.is !== 'wait' || change.notice === undefined);
    };
    // For a file of commands, the first round only evaluates them; the second applies the result.
    for (let round = step.id === 'resources.applied' ? 2 : 1; round > 0; round--)
      for (const change of expandChanges(await check())) {
        if (change.is !== 'wait') changes++;
        await applyChange(change, host(step.on), () => {});
      }
    const { timeoutMs = 300_000, mustKeepRunning } = step.waitPolicy ?? {};
    const settled = async () => {
      const remaining = await check();
      const error = new Error(remaining.map(describeChange).join('; '));
      if (mustKeepRunning && remaining.some((change) => change.is !== 'wait')) return error;
      if (remaining.length > 0) throw error;
      return undefined;
    };
    const failure = await vi.waitFor(settled, { timeout: timeoutMs, interval: 500 });
    if (failure) throw failure;
  }
  return changes;
}

/** Returns the warnings that the health chapter would print, and expects no errors. */
async function readWarnings(): Promise<readonly string[]> {
  const problems = await readClusterProblems(lab, { host: host('a'), on: host });
  expect(listErrors(problems)).toEqual([]);
  return problems.map((warning) => [warning.message, ...formatProblemFixes([warning], lab.guests)].join('; '));
}

const dummy = (id: string) => `<primitive id="${id}" class="ocf" provider="pacemaker" type="Dummy"/>`;
const resources = (...xml: readonly (string | undefined)[]) =>
  `<configuration><resources>${xml.join('')}</resources></configuration>`;
const group = (...ids: readonly string[]) => `<group id="web">${ids.map(dummy).join('')}</group>`;

/** The user's resources in the cluster, without their attributes: `web(vip www)`. */
async function readResourceTree(): Promise<string> {
  const describeChildren = (element: Element): readonly string[] =>
    getChildElements(element).flatMap((child) => {
      const { id = '', class: kind } = child.attributes;
      if (child.name === 'primitive') return kind === 'stonith' ? [] : [id];
      return /^(group|clone)$/.test(child.name) ? [`${id}(${describeChildren(child).join(' ')})`] : [];
    });
  return describeChildren(parseXml(await sh('cibadmin -Q -o resources'), 'resources', 'cibadmin')).join(' ');
}

beforeEach(async ({ onTestFailed }) => {
  onTestFailed(async () => {
    const log = `grep -E 'notice:|warning:|error:' /var/log/pacemaker/pacemaker.log | tail -n 60`;
    for (const name of hosts.keys()) process.stderr.write(`pacemaker.log on ${name}:\n${await sh(log, name)}\n`);
  });
  for (const section of ['constraints', 'resources', 'crm_config'])
    await sh(`cibadmin --replace -o ${section} --xml-text '<${section}/>'`);
  await up();
});

const [vip, fs, www] = ['vip', 'fs', 'www'].map(dummy);

test.each([
  [
    'a new group member is inserted at the right position',
    group('vip', 'www'),
    group('vip', 'fs', 'www'),
    'web(vip fs www)',
  ],
  ['resources move into a group', `${www}${fs}${vip}`, group('vip', 'www'), 'web(vip www)'],
  [
    'a resource becomes a clone, and the other is removed',
    `${vip}${www}`,
    `<clone id="all">${www}</clone>`,
    'all(www)',
  ],
])('%s', async (_, first, second, expected) => {
  await up(resources(first));
  expect(await up(resources(second))).toBeGreaterThan(0);
  expect(await readResourceTree()).toBe(expected);
  expect(await up(resources(second))).toBe(0);
});

test('an exported configuration does not bring back a removed guest', async () => {
  await up(resources(dummy('vip')));
  const exported = (await sh('cibadmin -Q -o configuration'))
    .replace('</nodes>', '<node id="3" uname="c"/></nodes>')
    .replace(
      /<primitive id="fence-b"[^]*?<\/primitive>/,
      (b) => b + b.replaceAll('fence-b', 'fence-c').replace('b:b', 'c:c'),
    )
    // The CIB records which devices lab created.
    .replace(/(?<=name="lab-fencing" value=")/, 'fence-c ');
  expect(await up(exported)).toBe(0);
  expect(await sh('cibadmin -Q')).not.toMatch(/fence-c|uname="c"/);
});

test("importing another cluster's configuration applies its resources but not its nodes or name", async () => {
  const nodes = '<nodes><node id="1" uname="prod1"/><node id="2" uname="prod2"/></nodes>';
  const name = '<nvpair id="cib-bootstrap-options-cluster-name" name="cluster-name" value="production"/>';
  const propertySet = `<cluster_property_set id="cib-bootstrap-options">${name}</cluster_property_set>`;
  const properties = `<crm_config>${propertySet}</crm_config>`;
  const production = (constraints = '') =>
    `<configuration>${properties}${nodes}<resources>${vip}</resources>${constraints}</configuration>`;
  await up(production());
  expect(await sh('crm_resource --locate --resource vip; cibadmin -Q')).toMatch(/running on: [ab]\b/);
  expect(await sh('cibadmin -Q')).not.toContain('prod');
  const locationConstraint = '<constraints><rsc_location id="there" rsc="vip" node="prod1" score="1"/></constraints>';
  await expect(up(production(locationConstraint))).rejects.toThrow(
    /^own:1:\d+: unknown node "prod1": lab\.yaml defines no guest/,
  );
});

test('a node in standby is not an error, and lab explains how to bring it online', async () => {
  await sh('crm_standby --node b --update on; crm_resource --wait');
  expect(await up()).toBe(0);
  expect(await readWarnings()).toEqual([
    'b is in standby and cannot run resources; ' +
      'to bring it back online, run: lab ssh a -- crm_standby --node b --delete',
  ]);
  await sh('crm_standby --node b --delete; crm_resource --wait');
  expect(await up()).toBe(0);
  expect(await readWarnings()).toEqual([]);
});

test('manual additions are kept, and a resource removed from the file takes its constraints along', async () => {
  await up(resources(vip, www));
  await sh(
    'pcs resource create mine ocf:pacemaker:Dummy; pcs resource disable vip; pcs constraint location www prefers a',
  );
  expect(await up(resources(vip, www))).toBe(0);
  expect((await readWarnings()).join()).toContain('vip is stopped as configured');
  await up(resources(vip));
  expect(await readResourceTree()).toBe('vip mine');
  expect(await sh('cibadmin -Q -o constraints')).not.toContain('www');
});

const blockingConstraints = {
  'a ticket': '<rsc_ticket id="why" rsc="vip" ticket="A" loss-policy="stop"/>',
  'another resource': '<rsc_colocation id="why" rsc="vip" with-rsc="off" score="INFINITY"/>',
};
const off = '<meta_attributes id="off-m"><nvpair id="off-r" name="target-role" value="Stopped"/></meta_attributes>';

test.each(Object.entries(blockingConstraints))('a resource held back by %s is not an error', async (_, constraint) => {
  const other = dummy('off').replace('/>', `>${off}</primitive>`);
  const sections = `<resources>${vip}${other}</resources><constraints>${constraint}</constraints>`;
  const file = `<configuration>${sections}</configuration>`;
  await up(file);
  expect(await up(file)).toBe(0);
  expect((await readWarnings()).join()).toMatch(/vip is stopped as configured .*id="why"/);
});

/** An agent that records the timeouts Pacemaker passes to its start and recurring monitor operations. */
const timedAgent = `#!/bin/sh
case $1 in
  meta-data) echo '<resource-agent name="timed"><parameters/><actions/></resource-agent>' ;;
  start) echo "$OCF_RESKEY_CRM_meta_timeout" > /run/timed.start ;;
  stop) rm -f /run/timed.* ;;
  monitor) [ -e /run/timed.start ] || exit 7; echo "$OCF_RESKEY_CRM_meta_timeout" > /run/timed.monitor ;;
esac`;
const timedResource = (id: string, timeout = '') =>
  `<primitive id="${id}" class="ocf" provider="pacemaker" type="timed"><operations>` +
  `<op id="${id}-m" name="monitor" interval="1s" ${timeout}/></operations></primitive>`;
const userDefault =
  '<op_defaults><meta_attributes id="mine"><nvpair id="t" name="timeout" value="70s"/></meta_attributes></op_defaults>';

test.each([
  ['a resource without timeouts', resources(timedResource('t1')), [180, 180]],
  ['a monitor with its own timeout', resources(timedResource('t3', 'timeout="10s"')), [180, 10]],
  ['a file with its own default', resources(timedResource('t4')).replace('</conf', `${userDefault}</conf`), [70, 70]],
])('operation timeouts default to 180 s: %s', async (_, text, seconds) => {
  for (const node of hosts.values()) {
    await node.writeFile('/usr/lib/ocf/resource.d/pacemaker/timed', Buffer.from(timedAgent), 0o755);
    await sh('crm_resource --wait; rm -f /run/timed.*', node.name);
  }
  onTestFinished(async () => {
    await up(resources());
  });

  await up(text);

  const written = await Promise.all(
    [...hosts.keys()].map((name) => sh('cat /run/timed.start /run/timed.monitor || true', name)),
  );
  expect(written.join('').trim().split('\n').map(Number)).toEqual(seconds.map((time) => time * 1000));
});

const missing = '<primitive id="db" class="ocf" provider="heartbeat" type="podman"/>';

test.each([
  ['a resource', resources(missing)],
  ['a bundle', resources('<bundle id="db"><podman image="i"/><network ip-range-start="192.168.77.120"/></bundle>')],
  ['commands', "cibadmin --modify --allow-create -o resources --xml-text '<resources>" + missing + "</resources>'"],
])('lab up reports why a start failed for %s', async (_, text) => {
  await expect(up(text)).rejects.toThrow(/db.*podman/);
});

test("adding a guest preserves the user's quorum device and keeps corosync.conf valid", async () => {
  const [a, path] = [host('a'), '/etc/corosync/corosync.conf'];
  const original = await sh(`cat ${path}`);
  const device = 'device {\\n model: net\\n net {\\n host: 10.0.0.9\\n }\\n }';
  await sh(`sed -i 's/two_node: 1/${device}/' ${path}; corosync -t`);
  const three = filterLabToNodes(parseLab('guests: { a: {}, b: {}, c: {} }\nstorage: none', 'lab.yaml'));
  const files = assertDefined(cluster.guestFiles?.(three), 'the files').filter((file) => file.path === path);
  const { changes, wrong } = await diffRunningGuestFiles({ guest: 'a', files: a, root: '', host: a }, files);
  expect(wrong).toEqual([]);
  for (const change of expandChanges(changes)) await applyChange(change, a, () => {});
  expect(await sh(`corosync -t; cat ${path}`)).toMatch(/name: c\n[^]*device \{\s+model: net\s/);
  await a.writeFile(path, Buffer.from(original), 0o644);
});
