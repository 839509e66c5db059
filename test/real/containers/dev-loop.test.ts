import { hash, randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createProject } from '../project.ts';

/* The edit-run loop on containers: `mounts`, `setup.files` and `lab forward`. The tests share one lab. */

const { directory, start, lab, path, inGuest, write, changedByUp, forward } = createProject();

/** Renders an agent whose web server responds with the guest's name. */
const agent = (version: string) => `#!/bin/sh
case $1 in
  meta-data) echo '<resource-agent name="web"><version>1.1</version><parameters/><actions/></resource-agent>' ;;
  start) mkdir -p /run/web && uname -n > /run/web/index.html && echo ${version} > /run/web/version
    systemd-run --collect --unit=web python3 -m http.server --directory /run/web 80 ;;
  stop) ! systemctl -q is-active web || systemctl stop web ;;
  monitor) systemctl -q is-active web || exit 7 ;;
  *) exit 3 ;;
esac
`;

const resources = `<configuration><resources><group id="site">
  <primitive id="web" class="ocf" provider="mine" type="web"/>
  <primitive id="address" class="ocf" provider="heartbeat" type="IPaddr2">
    <instance_attributes id="a"><nvpair id="ip" name="ip" value="192.168.77.100"/></instance_attributes>
  </primitive>
</group></resources></configuration>`;

const labFile = (...mounts: readonly string[]) => `name: loop
hypervisor: container
guests: { molly: {}, frederick: {} }
cluster: { resources: resources.xml }
setup:
  files: [{ from: large, to: /usr/local/bin/large, mode: 0755 }, { from: tree, to: /opt/tree }]
mounts: [{ from: ., to: /src }, { from: agents, to: /usr/lib/ocf/resource.d/mine }, ${mounts.join(', ')}]
`;

// On Debian, /lib is a symlink.
const outputMount = '{ from: out, to: /lib/out, writable: true }';
const large = randomBytes(20 * 1024 ** 2);

beforeAll(async () => {
  write('lab.yaml', labFile());
  write('resources.xml', resources);
  write('agents/web', agent('one'), 0o755);
  write('large', large);
  write('tree/bin/hello', '#!/bin/sh\necho hello\n', 0o755);
  symlinkSync('bin/hello', path('tree/link'));
  mkdirSync(path('out'));
  await lab('up');
});

afterAll(async () => {
  await lab('sandbox', 'destroy', '--yes');
  rmSync(directory, { recursive: true });
});

test('setup copies a large file and a directory, once', async () => {
  const output = await inGuest('molly', 'sha256sum < /usr/local/bin/large; /opt/tree/link');

  expect(output).toBe(`${hash('sha256', large)}  -\nhello`);
  expect(await changedByUp()).toEqual([]);
});

test('a guest sees edits immediately, even in a file readable only by its owner', async () => {
  for (const version of ['first', 'second']) {
    write('note', version, 0o600);
    expect(await inGuest('frederick', 'cat /src/note')).toBe(version);
  }
});

test('root in a guest cannot write to a read-only mount, even after remounting it', async () => {
  const remountAttempts = 'mount -o remount,rw,bind /src; mount -o remount,rw /src; mount --bind -o rw /src /mnt';

  await inGuest('molly', `${remountAttempts}; mount -o remount,rw,bind /mnt; touch /src/harm /mnt/harm; true`);
  // Debian 13's mount(8) fails to create the bind mount at all.
  await inGuest('molly', 'if mountpoint -q /mnt; then umount /mnt; else rm -f /mnt/harm; fi');
  await lab(
    'sandbox',
    'ssh',
    '--',
    'for d in /run/cluster-lab/shares/*; do mount -o remount,rw,bind $d; touch $d/harm; done; true',
  );

  expect([existsSync(path('harm')), existsSync(path('agents/harm'))]).toEqual([false, false]);
});

test('lab up adds and removes a mount online, and follows a replaced directory', async () => {
  write('lab.yaml', labFile(outputMount));
  expect(await lab('up', '--dry-run')).toContain(`${path('out')} at /lib/out (writable)`);
  await lab('up');
  await inGuest('molly', 'echo old > /usr/lib/out/result');
  expect(statSync(path('out/result')).uid).toBe(process.getuid?.());

  write('lab.yaml', labFile());
  await lab('up');
  expect(await inGuest('molly', 'ls /lib/out')).toBe('');

  write('lab.yaml', labFile(outputMount));
  await lab('up');
  renameSync(path('out'), path('earlier'));
  write('out/result', 'new');
  await lab('up');
  expect(await inGuest('frederick', 'cat /lib/out/result')).toBe('new');
});

test('lab forward follows a virtual IP after a power loss and leaves nothing running', async () => {
  const { running, port } = await forward('192.168.77.100:80');
  const fetchHostname = async () => (await (await fetch(`http://127.0.0.1:${port}/`)).text()).trim();
  const first = await fetchHostname();
  // This client half-closes the connection before reading.
  expect(await text(connect(port, '127.0.0.1').end('GET / HTTP/1.0\r\n\r\n'))).toContain(first);
  const conflict = await start('forward', String(port), 'molly:80');
  expect([conflict.exitCode, conflict.all]).toEqual([2, expect.stringContaining('the port is already in use')]);

  await lab('fault', 'power', first);

  await expect.poll(fetchHostname, { timeout: 120_000 }).toBe(first === 'molly' ? 'frederick' : 'molly');
  await lab('up');
  expect(await inGuest(first, 'cat /src/note')).toBe('second');
  const idle = connect(port, '127.0.0.1').on('error', () => {});
  await fetchHostname();
  running.kill('SIGINT');
  expect((await running).exitCode).toBe(130);
  idle.destroy();
  await expect.poll(() => lab('sandbox', 'ssh', '--', 'pgrep -c perl || true'), { timeout: 30_000 }).toBe('0');
});

test('every test uses the current agent, and restores do not affect mounted directories', async () => {
  const check = (version: string) => `#!/bin/sh -e
ssh "$(lab wait web)" grep ${version} /run/web/version
ssh molly 'echo ${version} >> /lib/out/tests'
`;
  for (const version of ['two', 'three']) {
    write('agents/web', agent(version), 0o755);
    write('test/agent.sh', check(version), 0o755);
    await lab('test', '--yes');
  }

  expect(readFileSync(path('out/tests'), 'utf8')).toBe('two\nthree\n');
});

test('lab destroy preserves the mounted directories', async () => {
  await lab('destroy', '--yes');

  expect(readFileSync(path('out/result'), 'utf8')).toBe('new');
  expect(existsSync(path('agents/web'))).toBe(true);
});
