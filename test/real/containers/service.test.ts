import { cpSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { execa } from 'execa';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { createProject } from '../project.ts';
import { defaultRelease } from '../release.ts';

/* Runs examples/service as a CI job would. The tests build on each other. */

const project = createProject();
cpSync('examples/service', project.directory, { recursive: true });
afterAll(() => project.lab('destroy', '-y'));

const readText = (name: string) => readFileSync(project.path(name), 'utf8');

test('the cause of a failed service start appears in the output, the JUnit file and the report', async () => {
  const [server, unit] = [readText('server.mjs'), readText('hello.service')];
  project.write('server.mjs', `import 'express';\n${server}`);
  // Pacemaker checks a unit after two seconds. On a busy machine, Node may not have failed yet.
  project.write('hello.service', `${unit}ExecStartPre=/usr/bin/node /opt/hello/server.mjs\n`);
  onTestFinished(() => {
    project.write('server.mjs', server);
    project.write('hello.service', unit);
  });

  const { exitCode, all } = await project.start('test', '--name', 'job-7', '--junit', 'results.xml');

  expect(exitCode, all).toBe(3);
  for (const text of [all, readText('results.xml'), readText('lab-report/lab-up/journal.log')])
    expect(text).toMatch(/Cannot find package \S+express/);
  expect(readText('lab-report/.gitignore')).toBe('*\n');
});

test('packages go into a layer that contains only their files', async () => {
  const [base, layer] = [0, 1].map((n) =>
    project.path(`state/lab/job-7/box/layers/${n}/var/lib/cluster-lab-systems/${defaultRelease}/root/usr/bin`),
  ) as [string, string];

  expect(readdirSync(base)).not.toContain('node');
  expect(readdirSync(layer)).not.toContain('bash');
  expect(statSync(`${layer}/node`).nlink, 'the file must be hard-linked from the cache').toBeGreaterThan(1);
  expect(await project.inGuest('node1', 'stat -c %U /usr/bin/node; dpkg --audit')).toBe('root');
});

test('lab logs merges guest logs by time, follows them and redacts passwords', async () => {
  for (const guest of ['node2', 'node1']) await project.inGuest(guest, 'logger -t mine password=hunter2');

  const following = project.start('logs', '--follow');
  const lines: string[] = [];
  for await (const line of following.iterable()) {
    if (!line.includes(' mine[')) continue;
    lines.push(line.replace(/^\S+ (\S+) \S+/, '$1'));
    if (lines.length === 2) await project.inGuest('node2', 'logger -t mine later');
    if (lines.length === 3) following.kill('SIGINT');
  }

  expect(lines).toEqual(['node2 password=(secret)', 'node1 password=(secret)', 'node2 later']);
}, 300_000);

test('lab ssh --all exits when its pipe closes', async () => {
  const running = project.start('ssh', '--all', '--', 'yes');
  running.stdout.once('data', () => running.stdout.destroy());

  expect(await running).toMatchObject({ stdout: expect.stringMatching(/^node\d: y/) as string });
}, 300_000);

test('the example passes its test under the remembered lab name', async () => {
  expect(await project.lab('test')).toMatch(/^passed +test\/failover.sh/);
  expect(readdirSync(project.path('state/lab'))).toEqual(['job-7']);
});

test('lab logs --output includes the journal of a powered-off guest and overwrites nothing', async () => {
  await project.lab('logs', '--output', 'bug');

  for (const from of ['node1 corosync', 'node2 corosync', 'host '])
    expect(readText('bug/journal.log')).toContain(`Z ${from}`);
  expect(await execa('grep', ['-r', 'hunter2', project.path('bug')], { reject: false })).toMatchObject({ exitCode: 1 });
  expect(await project.start('logs', '--output', '.')).toMatchObject({ exitCode: 2 });
});
