import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { getHostPaths } from '../../src/config/paths.ts';
import { runLab } from '../cli/in-process.ts';
import { createRunningLabCopy } from '../cli/process.ts';
import { createKvmWorld, kvmLab as lab, createRunningKvmLab } from '../simulator/kvm-world.ts';
import type { TestWorld } from '../simulator/world.ts';

/** Runs `lab doctor` in-process against a simulated world. */
function runDoctorCli({ directory }: TestWorld, ...flags: readonly string[]) {
  const file = join(directory, 'lab.yaml');
  writeFileSync(file, lab.source);
  return runLab(['doctor', '--file', file, '--host', `simulated:${directory}`, ...flags], { cwd: directory });
}

const editDaemonConfig = (from: string, to: string) => async (world: TestWorld) => {
  const path = world.at('dom0', '/etc/fence_virt.conf');
  writeFileSync(path, readFileSync(path, 'utf8').replace(from, to));
  await world.sh('dom0', 'systemctl restart fence_virtd');
};

const fixableCases: readonly (readonly [string, (world: TestWorld) => unknown])[] = [
  ['fence_virtd-stopped', ({ sh }) => sh('dom0', 'systemctl stop fence_virtd')],
  ['libvirtd-down', ({ sh }) => sh('dom0', 'systemctl stop libvirtd')],
  ['snooping-without-querier', ({ sh }) => sh('dom0', 'ip link set dev br0 type bridge mcast_querier 0')],
  ['wrong-uri', editDaemonConfig('qemu:///system', 'xen:///system')],
  ['listens-elsewhere', editDaemonConfig('"br0"', '"eth0"')],
  // This makes fence_virtd exit.
  ['wrong-family', editDaemonConfig('"ipv4"', '"ipv6"')],
  [
    'cluster-stopped',
    async ({ sh }) => {
      for (const unit of ['pacemaker', 'corosync']) await sh('frederick', `systemctl stop ${unit}`);
    },
  ],
];

test.each(fixableCases)('--fix repairs %s, leaving all layers healthy', async (name, injectFailure) => {
  const world = await createRunningKvmLab();
  await injectFailure(world);
  const { code, stdout } = await runDoctorCli(world, '--fix');
  expect(stdout).toContain(`cause: ${name}: `);
  expect(stdout.trimEnd().split('\n').at(-1)).toBe('all checks passed');
  expect(code).toBe(0);
});

test.each([
  ['guest-off: frederick is off', ['virsh destroy frederick']],
  // An active cluster member would be fenced by the others before it could be found paused.
  ['guest-paused: frederick is paused', ['virsh suspend frederick']],
])('--fix repairs %s, waits, then repairs the next cause', async (cause, commands) => {
  const world = await createRunningKvmLab();
  for (const unit of ['pacemaker', 'corosync']) await world.sh('frederick', `systemctl stop ${unit}`);
  for (const line of commands) await world.sh('dom0', line);
  const { code, stdout } = await runDoctorCli(world, '--fix');
  expect(stdout).toContain(`cause: ${cause}`);
  expect(stdout).toContain('cause: cluster-stopped: the cluster is not running on frederick');
  expect(stdout.trimEnd().split('\n').at(-1)).toBe('all checks passed');
  expect(code).toBe(0);
});

test('--fix after lab down starts each guest in turn, then the cluster', async () => {
  const cwd = await createRunningLabCopy();
  const host = ['--host', 'simulated:world'];
  expect((await runLab(['down', ...host], { cwd })).code).toBe(0);

  const { code, stdout } = await runLab(['doctor', '--fix', ...host], { cwd });

  expect(stdout).toMatch(/cause: guest-off: molly is off\n[^]*cause: guest-off: frederick is off\n/);
  expect(stdout.trimEnd().split('\n').at(-1)).toBe('all checks passed');
  expect(code).toBe(0);
});

test('a manual fix is left to the user', async () => {
  const world = await createRunningKvmLab();
  const { key } = lab.fencing;
  mkdirSync(dirname(world.at('molly', key)), { recursive: true });
  writeFileSync(world.at('molly', key), Buffer.alloc(4096, 7));
  const { code, stderr } = await runDoctorCli(world, '--fix');
  expect(code).toBe(1);
  expect(stderr).toMatch(/cannot be fixed automatically; .*lab down --file \S+ --host simulated:\S+ && lab up --file/);
  expect(readFileSync(world.at('molly', key))).toEqual(Buffer.alloc(4096, 7));
});

test('prints one line per layer, then the cause and the fix', async () => {
  const world = await createRunningKvmLab();
  const healthy = await runDoctorCli(world);
  expect(healthy.code).toBe(0);
  expect(healthy.stdout).toMatch(/^ {2}ok {7}bridge +br0 has 192\.168\.77\.1, 2 ports \(/m);
  await world.sh('dom0', 'systemctl stop fence_virtd');
  const { code, stdout } = await runDoctorCli(world);
  expect(code).toBe(1);
  expect(stdout).toMatch(/^ {2}broken {3}fence_virtd +inactive$/m);
  expect(stdout).toMatch(/^ {2}unknown {2}path +skipped because the fence_virtd check failed$/m);
  expect(stdout).toMatch(
    /^cause: fence_virtd-stopped: .*\nfix: {3}start fence_virtd\n {7}host# systemctl start fence_virtd$/m,
  );
});

test('--json prints one line per finding, then the diagnosis, and leaks no key', async () => {
  const world = await createRunningKvmLab();
  await world.sh('dom0', 'systemctl stop fence_virtd');
  const { stdout } = await runDoctorCli(world, '--json');
  const key = readFileSync(world.at('dom0', lab.fencing.key));
  for (const encoding of ['hex', 'base64', 'latin1'] as const)
    expect(stdout).not.toContain(key.subarray(0, 12).toString(encoding));
  const lines = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Record<string, unknown>);
  expect(
    lines.slice(0, -1).every(({ event, layer, state, observed }) => event === 'finding' && layer && state && observed),
  ).toBe(true);
  expect(lines.at(-1)).toMatchObject({
    event: 'diagnosis',
    healthy: false,
    layer: 'fence_virtd',
    cause: { name: 'fence_virtd-stopped', fix: { command: 'systemctl start fence_virtd', where: 'host' } },
  });
});

test('works on an unprovisioned lab and while another run holds the lock', async () => {
  const world = await createKvmWorld();
  const lock = await world.hosts.lock('host', getHostPaths(lab).lock, 'somebody', () => {});
  const { code, stdout } = await runDoctorCli(world, '--fix');
  await lock.release();
  expect(code).toBe(1);
  expect(stdout).toContain('cause: guest-not-defined: domain molly is not defined on host');
});
