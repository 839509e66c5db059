import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { labRegistryEntryPath } from '../../src/labs/registry.ts';
import { runLabProcess } from './process.ts';
import { commandArguments, createHome, createHomeWithImages, unusedImage } from './home-fixture.ts';

/*
 * How a command selects its lab. These sandboxes are just directories; test/real/containers/labs.test.ts uses real
 * ones.
 */

describe('lab list', () => {
  test('reports a lab on an unresponsive server as unknown and still lists the others', async () => {
    const { project, listed } = createHome(runLabProcess);
    const unresponsiveServer = createServer().listen(0, '127.0.0.1');
    onTestFinished(() => void unresponsiveServer.close());
    await once(unresponsiveServer, 'listening');
    const host = `ssh://ada@127.0.0.1:${(unresponsiveServer.address() as AddressInfo).port}`;
    await project('a');
    await project('b', { host });

    expect(await listed()).toMatchObject([
      { name: 'a', state: 'off' },
      { name: 'b', state: 'unknown', host, why: `${host} did not respond in time` },
    ]);
  });
});

describe('lab selection', () => {
  test("does not use another user's lab.yaml in a parent directory", async () => {
    const { project, run } = createHome();
    chownSync((await project('a')).file, 4711, 4711);

    expect(await run('a/test', 'status')).toMatchObject({ code: 2, stderr: expect.stringContaining('another user') });
    expect(await run('a/test', 'status --file ../lab.yaml')).toMatchObject({ code: 0 });
  });
});

describe('a lab that never existed', () => {
  const commands = Object.entries(commandArguments).flatMap(([name, args]) =>
    args === undefined ? [] : `${name} ${args}`.trim(),
  );

  test.for(commands)('lab %s reports it and names the existing lab', async (command) => {
    const { project, run } = createHome();
    const { file, source } = await project('b');
    writeFileSync(file, source.replace('name: b', 'name: c'));

    const { code, stdout, stderr } = await run('b', command);

    expect(stdout + stderr).toMatch(/no lab named c found on sandbox\n[^]* {4}b: off, created from /);
    expect(stdout + stderr).not.toMatch(/is down|nothing to do/);
    expect(code === 0).toBe(/sandbox down|destroy/.test(command));
  });

  test.for(['status', 'down', 'destroy --yes'])("lab %s also reports it on a user's host", async (command) => {
    const { project, run } = createHome();
    await project('a');

    const { stderr } = await run('', `${command} --host simulated:world`);

    expect(stderr).toMatch(/no lab named lolcats found on simulated:\S+\n[^]* {4}a: off/);
  });

  test('may belong to another user', async () => {
    const { project, home, run } = createHome();
    rmSync(join(home, 'state/lab', (await project('of-nobody')).name), { recursive: true });
    const nobody = { uid: 65_534, gid: 65_534, cwd: '/' };
    const sandbox = spawn('sh', ['-c', 'read -r line', '/nonexistent/lab/of-nobody/box/'], nobody);
    onTestFinished(() => void sandbox.kill());

    expect((await run('of-nobody', 'status')).stdout).toContain('nobody has a lab named of-nobody on this machine');
  });
});

describe('lab prune', () => {
  test('prunes this machine, then fails if a server is unreachable', async () => {
    const { project, run, cache, env } = await createHomeWithImages();
    // Nothing listens on loopback port 1.
    const registryEntry = await project('b', { host: 'ssh://127.0.0.1:1' });

    const { code, stderr } = await run('', 'prune --yes');

    expect(code).toBe(1);
    expect(stderr).toContain(`unregister it by running: rm -r ${labRegistryEntryPath(registryEntry, env)}`);
    expect(readdirSync(cache)).not.toContain(unusedImage);
  });
});
