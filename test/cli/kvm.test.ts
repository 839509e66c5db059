import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { lab } from './in-process.ts';
import { lines, scratch, tree } from './process.ts';

test.each([
  ['two releases of Debian', 'guests: {molly: {}, frederick: {image: {install: {debian: trixie}}}}'],
  [
    'two networks and a disk of its own',
    'guests: {molly: {disks: {data: 1G}}, frederick: {}}\nnetworks: {lan: {cluster: true}, ring: {cluster: true}}',
  ],
])(
  'a fresh KVM host becomes a lab with %s, a second run changes nothing, ' +
    'and destroy removes everything but the bridges, which end with a host that lab made',
  { tags: 'slow' },
  async (_, yaml) => {
    const cwd = scratch();
    writeFileSync(join(cwd, 'lab.yaml'), `${yaml}\n`);
    const run = async (...args: readonly string[]) => {
      const { code, stdout, stderr } = await lab([...args, '--host', 'simulated:world', '--json'], { cwd });
      expect(code, stdout + stderr).toBe(0);
      return lines(stdout).at(-1);
    };
    const host = () => tree(join(cwd, 'world/dom0'));

    expect(await run('up', '--hypervisor', 'kvm')).toMatchObject({ failed: 0, later: 0 });
    const before = host();
    // An existing simulated host keeps its hypervisor.
    expect(await run('up')).toMatchObject({ changed: 0, failed: 0 });
    expect(host()).toEqual(before);

    expect(await run('status')).toMatchObject({
      quorate: true,
      guests: [{ domain: 'running' }, { domain: 'running' }],
    });
    const release = readFileSync(join(cwd, 'world/frederick/etc/debian_version'), 'utf8');
    expect(release.startsWith('13')).toBe(yaml.includes('trixie'));
    await run('down');
    expect(await run('status')).toMatchObject({ guests: [{ domain: 'shut off' }, { domain: 'shut off' }] });
    await run('destroy', '--yes');
    const left = Object.keys(host()).filter((path) => /cluster-lab|lab-|molly|guests/.test(path));
    expect(left.filter((path) => !/^\/(var\/log|sys\/class\/net|etc\/libvirt\/qemu\/networks)\//.test(path))).toEqual(
      [],
    );
  },
);

test('with several hosts, the dry run prepares each of them', async () => {
  const run = await lab(['up', '--dry-run', '--json', '--host', 'sandbox', '--hosts', '3'], { cwd: scratch() });
  const hosts = lines(run.stdout).flatMap(({ event, id, host }) =>
    event === 'step' && /^0.bridge/.test(id) ? [host] : [],
  );
  expect(hosts).toEqual(['host1', 'host2', 'host3']);
});

test('the dry run shows the changes on a further host that does not exist yet', async () => {
  const run = await lab(['up', '--dry-run', '--json', '--host', 'sandbox', '--hosts', '2'], { cwd: scratch() });

  const changing = lines(run.stdout).filter(({ event, changes }) => event === 'step' && changes.length > 0);

  expect(changing.map(({ id }) => id)).toEqual(
    expect.arrayContaining(['sandbox.link-host2', '0.bridge@host2', '5.disk-frederick', '6.define-frederick']),
  );
});

test('no guest can have the address of a further host', async () => {
  const cwd = scratch();
  writeFileSync(join(cwd, 'lab.yaml'), 'hypervisor: kvm\nguests: {a: {address: 192.168.77.2}}\n');
  const run = await lab(['up', '--dry-run', '--host', 'sandbox', '--hosts', '2'], { cwd });
  expect(run).toMatchObject({ code: 2, stderr: expect.stringContaining('192.168.77.2, which the host has already') });
});

test('the dry run of 16 hosts with two guests each shows every guest on its host', { tags: 'slow' }, async () => {
  const cwd = scratch();
  const names = Array.from({ length: 32 }, (_, n) => `g${n}`);
  writeFileSync(join(cwd, 'lab.yaml'), `hypervisor: kvm\nguests: {${names.map((name) => `${name}: {}`).join(', ')}}\n`);

  const run = await lab(['up', '--dry-run', '--json', '--host', 'sandbox', '--hosts', '16'], { cwd });

  expect(run.code, run.stderr).toBe(0);
  const defined = lines(run.stdout).filter(({ event, id }) => event === 'step' && id.startsWith('6.define-'));
  expect(defined.map(({ id, host }) => [id, host])).toEqual(
    names.map((name, n) => [`6.define-${name}`, `host${(n % 16) + 1}`]),
  );
});

test(
  'guests without cluster software are up to date after one run, and can fence each other',
  { tags: 'slow' },
  async () => {
    const cwd = scratch();
    writeFileSync(join(cwd, 'lab.yaml'), 'hypervisor: kvm\nguests: {a: {}, b: {}}\ncluster: {stack: none}\n');
    const up = async () => lines((await lab(['up', '--yes', '--json', '--host', 'simulated:world'], { cwd })).stdout);

    const first = await up();

    const fencing = first.filter(({ event, chapter }) => event === 'step' && chapter === '8');
    expect(fencing.map(({ verdict }) => verdict)).toEqual(['change', 'change']);
    expect(first.at(-1)).toMatchObject({ failed: 0, later: 0 });
    expect((await up()).at(-1)).toMatchObject({ changed: 0, failed: 0, later: 0 });
    const status = await lab(['status', '--host', 'simulated:world'], { cwd });
    expect(status.stdout).toMatch(
      /a .* running .* none\n.*b .* running .* none\nask a fence device: lab ssh a --host simulated:world -- fence_xvm/,
    );
  },
);

test.each(['kvm', 'xen'])(
  'without a sandbox, the dry run shows all chapters with %s and touches nothing',
  async (hypervisor) => {
    const cwd = scratch();
    const args = ['up', '--dry-run', '--json', '--host', 'sandbox', '--hypervisor', hypervisor];
    const steps = lines((await lab(args, { cwd })).stdout).filter(({ event }) => event === 'step');
    const chapters = steps.filter(({ changes }) => changes.length > 0).map(({ chapter }) => chapter);
    expect([...new Set(chapters)]).toEqual(['sandbox', '0', '1', '2', '3', '4', '5', '6', '7', '8', '9', '10']);
    expect(readdirSync(cwd)).toEqual([]);
  },
);
