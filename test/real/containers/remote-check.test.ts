import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ScenarioResult } from '../../../src/experiment/report/wording/results.ts';
import { directory as parent, environment } from '../lab.ts';
import { bootSshServer } from './ssh-server.ts';

/* Runs the templates' clients and the user's tests on this machine, against a sandbox on an SSH server. */

const host = ['--host', 'ssh://ada@server'];

let server: Awaited<ReturnType<typeof bootSshServer>>;

beforeAll(async () => {
  server = await bootSshServer(parent);
});
afterAll(async () => {
  await server.end();
  rmSync(parent, { recursive: true, force: true });
});

/** Copies a template into a new directory for the enclosing group of tests. Returns a function that runs lab there. */
function useTemplate(name: string) {
  const cwd = join(parent, name);
  const lab = (...args: readonly string[]) =>
    execa(resolve('lab'), args, { cwd, env: { ...environment, ...server.env }, all: true, reject: false });
  beforeAll(async () => {
    mkdirSync(cwd);
    expect(await lab('init', '--template', name)).toMatchObject({ exitCode: 0 });
  });
  afterAll(() => lab('destroy', '--yes'));
  return lab;
}

const expectPassedWithClients = ({ all, exitCode }: { all: string; exitCode?: number }) => {
  expect(all).toMatch(/passed .* standby +[\d.]+ s +\d+ of \d+/);
  expect(all).toMatch(/passed .* loses power +[\d.]+ s +\d+ of \d+/);
  expect(exitCode, all).toBe(0);
};

/** Checks that guest names resolve, that a closed port refuses connections, and that ssh and lab work. */
const networkTest = `#!/bin/bash -ex
exec 3<> /dev/tcp/node1/22 && head -n 1 <&3 | grep SSH-2
bash -c 'exec 3<> /dev/tcp/node1/9' 2>&1 | grep 'Connection refused'
[ "$(ssh node2 head -c 20000000 /dev/zero | wc -c)" = 20000000 ]
lab ssh node3 -- true
`;

describe('the web template, whose client connects from this machine', () => {
  const lab = useTemplate('web');
  const write = (name: string, script: string) => writeFileSync(join(parent, 'web', name), script, { mode: 0o755 });

  test('passes standby and power', async () => {
    expectPassedWithClients(await lab('check', ...host, '--only', 'standby,power'));
  });

  test('lets a test reach the guests by name', async () => {
    write('network.sh', networkTest);

    const { all, exitCode } = await lab('test', 'network.sh');

    expect(exitCode, all).toBe(0);
  });

  test('lets a test run more lab commands at once than sshd has sessions', async () => {
    // Each command keeps its session until all have started.
    const meet = 'touch /run/met.$0; until [ -e /run/met.12 ]; do sleep 0.1; done';
    write(
      'many.sh',
      `#!/bin/bash -ex
lab up
for n in $(seq 12); do
  lab ssh node1 -- sh -c '${meet}' $n &
  pids+=($!)
  until ssh node1 test -e /run/met.$n; do kill -0 $!; done
done
for pid in "\${pids[@]}"; do wait $pid; done
`,
    );

    const { all, exitCode } = await lab('test', 'many.sh');

    expect(exitCode, all).toBe(0);
  });

  test('gives a failing client a command that runs it in the same network', async () => {
    write('bad.sh', `${networkTest.replace(/^lab .*/m, 'echo reached')}exit 7\n`);

    const { all, exitCode } = await lab('check', '--only', 'standby', '--read', 'bad.sh');
    const [, hint = 'a hint'] = /to read by hand, run:\n +(.*)/.exec(all) ?? [];

    expect(exitCode, all).toBe(2);
    const byHand = await execa('sh', ['-c', hint], { env: server.env, reject: false });
    expect(byHand).toMatchObject({ exitCode: 7, stdout: expect.stringContaining('reached') as string });
  });

  test('does not blame the cluster for a broken tunnel', async () => {
    write('cut.sh', '#!/bin/sh\ntouch started\nsleep 20\n');
    const running = lab('test', 'cut.sh');
    await execa('sh', ['-c', 'until [ -e started ]; do sleep 0.2; done'], { cwd: join(parent, 'web') });

    await server.machine.root('pkill --full "^perl -e # serve-tunnel"');

    const { all, exitCode } = await running;
    expect(all).toContain("lost the tunnel to the lab's network");
    expect(exitCode).not.toBe(0);
  });

  test('is measured by the probe if it has no clients', async () => {
    await execa('sed', ['-i', '/^clients:/d', 'lab.yaml'], { cwd: join(parent, 'web') });

    const { all, exitCode, stdout } = await lab('check', '--only', 'power', '--json');

    expect(exitCode, all).toBe(0);
    const results = stdout.split('\n').map((line) => JSON.parse(line) as ScenarioResult);
    const { downtimeMs = NaN, phases } = results.find(({ scenario }) => scenario === 'power') ?? {};
    expect(Object.keys(phases ?? {})).toEqual(['detectMs', 'fenceMs', 'startMs']);
    expect(downtimeMs).toBeGreaterThan(phases?.detectMs ?? NaN);
  });

  // The previous test has removed the client, which needs the tunnel.
  test('says why if there can be no tunnel, and still lets a test use ssh', async ({ onTestFinished }) => {
    const brokenIp = join(parent, 'bin/ip');
    writeFileSync(brokenIp, '#!/bin/sh\necho out of order >&2; exit 1\n', { mode: 0o755 });
    onTestFinished(() => rmSync(brokenIp));
    write('ssh.sh', '#!/bin/sh\nexec ssh node1 true\n');

    const { all, exitCode } = await lab('test', 'ssh.sh');

    expect(all).toContain("cannot open a tunnel to the lab's network: out of order");
    expect(exitCode, all).toBe(0);
  });
});

test('a regular user’s test reaches a remote lab, and still runs as that user', async () => {
  // As on Debian 13, ssh's system configuration includes a file that belongs to root.
  await server.machine.root('echo "# empty" > /etc/ssh/ssh_config.d/empty.conf');
  await server.machine.root('apt-get install --yes --no-install-recommends mmdebstrap');

  const { all, exitCode } = await server.machine.ada(`set -e
ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519 && cat .ssh/id_ed25519.pub >> .ssh/authorized_keys
ssh-keyscan localhost > .ssh/known_hosts
mkdir own && cd own
echo '{ name: own, hypervisor: container, guests: 3, host: "ssh://ada@localhost" }' > lab.yaml
cat > network.sh << 'END'
${networkTest}[ "$(id -un)" = ada ] && [ -e "$(pwd -P)/lab.yaml" ]
END
chmod +x network.sh
trap 'lab destroy --yes' EXIT
lab test network.sh`);

  expect(exitCode, all).toBe(0);
});

describe('the postgresql template, whose clients run in a guest', () => {
  const lab = useTemplate('postgresql');

  test('passes standby and power', async () => {
    expectPassedWithClients(await lab('check', ...host, '--only', 'standby,power'));
  });
});
