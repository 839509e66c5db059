import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { directory as parent, expectDone, lab as run, told } from '../real/lab.ts';
import { install, makeImage, nodeLayer } from '../real/oci.ts';
import { bootSshServer } from './ssh-server.ts';

/*
 * Ada has an ordinary account with a small home on a server that cannot build images. So lab copies them from this
 * machine. The large directory belongs to a group of her project, as is usual on shared servers.
 */

const directory = join(parent, 'small-home');
const file = join(directory, 'lab.yaml');
const text = 'name: small\nhypervisor: container\nhost: ssh://ada@server\nguests: {molly: {}, frederick: {}}\n';
const scratch = '/home/scratch/ada';

const prepare = `set -e
loginctl enable-linger ada
cp -a ~ada /home/was
mount -t tmpfs -o size=50M tmpfs ~ada
cp -aT /home/was ~ada
groupadd project
usermod -aG project ada
install -d -m 2755 -o ada -g project ${scratch}`;

let server: Awaited<ReturnType<typeof bootSshServer>>;

const lab = (verb: string, ...args: readonly string[]) => run([verb, '--file', file, ...args], server.env);

async function done(verb: string, ...args: readonly string[]): Promise<string> {
  const ended = await lab(verb, ...args);
  expectDone(ended);
  told(`lab ${verb} ${args.join(' ')}`, ended);
  return ended.stdout;
}

const copiesImages = /changed +Copy the system of the host/;

beforeAll(async () => {
  server = await bootSshServer(directory);
  const prepared = await server.machine.root(prepare);
  expect(prepared.exitCode, prepared.all).toBe(0);
});

afterAll(async () => {
  // eslint-disable-next-line @typescript-eslint/no-unnecessary-condition -- It is undefined if beforeAll failed.
  await server?.end();
  rmSync(parent, { recursive: true, force: true });
});

test('the hint about a small home leads to a lab', async () => {
  writeFileSync(file, text);
  const refused = await lab('up');
  expect(refused.stderr).toContain('of free disk');
  const line = /directory: \S+/.exec(refused.stderr)?.[0] ?? '';

  writeFileSync(file, `${text}${line.replace('/scratch/NAME', scratch)}\n`);

  expect(await done('up')).toMatch(copiesImages);
  expect((await server.machine.ada('find . -path "*/lab*"')).all).toBe('');
});

test('a guest gets an OCI image of this machine, although the server has no skopeo', async () => {
  const before = readFileSync(file, 'utf8');
  await install('skopeo');
  await makeImage(`docker-archive:${join(directory, 'node.tar')}`, [await nodeLayer('forky')]);
  writeFileSync(file, before.replace('frederick: {}', 'frederick: {image: {oci: "docker-archive:node.tar"}}'));

  await done('up', '--yes');

  expect(await done('ssh', 'frederick', '--', 'cat /etc/os-release')).toContain('forky');
  writeFileSync(file, before);
});

test('a new lab takes its images from the cache of the server', async () => {
  await done('destroy', '--yes');

  expect(await done('up')).not.toMatch(copiesImages);
});

test('the lab goes on, stops and starts after Ada has deleted what she can of the cache', async () => {
  expect((await server.machine.ada(`rm -rf ${scratch}/cache`)).all).toContain('Permission denied');

  await done('fence-test', '--yes', '--real', 'frederick');
  expectDone(await run(['sandbox', 'down', '--file', file], server.env));
  expect(await done('up')).not.toMatch(copiesImages);
});

test('a new lab gets the images again', async () => {
  await done('destroy', '--yes');

  expect(await done('up')).toMatch(copiesImages);
});

test('after Ada has deleted what she can of the lab, lab names the command that removes the rest', async () => {
  expect((await server.machine.ada(`rm -rf ${scratch}/state`)).all).toContain('Permission denied');

  expect((await lab('up')).stderr).toContain('remove the rest: lab destroy');

  await done('destroy', '--yes');
  expect((await server.machine.ada(`ls ${scratch}/state/lab`)).all).toBe('');
});
