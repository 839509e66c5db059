import { appendFileSync, existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { runLab } from './in-process.ts';
import { createTempDirectory } from './process.ts';

/* The commands that inspect, stop or delete a lab work whatever has happened to its project. */

const run = (cwd: string, command: string) => runLab(command.split(' '), { cwd, LAB_HOST: 'simulated:world' });

const labYaml = `name: dogs
guests: [rex, fido]
storage: none
cluster: { resources: r.xml }
setup: { files: [{ from: motd, to: /etc/motd }] }
`;

function createProject(): string {
  const cwd = createTempDirectory();
  const dummy = '<primitive id="d" class="ocf" provider="pacemaker" type="Dummy"/>';
  writeFileSync(join(cwd, 'lab.yaml'), labYaml);
  writeFileSync(join(cwd, 'r.xml'), `<configuration><resources>${dummy}</resources></configuration>`);
  writeFileSync(join(cwd, 'motd'), 'hello\n');
  return cwd;
}

const append = (text: string) => (cwd: string) => appendFileSync(join(cwd, 'lab.yaml'), text);
const remove = (name: string) => (cwd: string) => rmSync(join(cwd, name));

describe.each([
  ['an unknown key', append('pakages: []'), /lab\.yaml:6:1: .*pakages/],
  ['a syntax error', append('network: {'), /lab\.yaml:6:/],
  ['a setting that the host does not support', append('network: { lan: true }'), /network\.lan/],
  ['an edit that requires a restart', append('network: { subnet: 10.1.2.0/24 }'), /require a restart/],
  ['a missing resource file', remove('r.xml'), /r\.xml does not exist/],
  ['a missing setup file', remove('motd'), /motd does not exist/],
])('with %s', (_, breakProject, reason) => {
  test('status, ssh, down and destroy use the applied configuration and say why, while up refuses', async () => {
    const cwd = createProject();
    expect((await run(cwd, 'up')).code).toBe(0);

    breakProject(cwd);

    expect((await run(cwd, 'up')).code).not.toBe(0);
    for (const [command, output] of [
      ['status', /rex .*running[^]*fido .*running/],
      ['ssh fido -- cat /etc/hostname', /^fido\n$/],
      ['down', /Stop rex/],
      ['destroy --yes', /changed/],
    ] as const) {
      const { code, stdout, stderr } = await run(cwd, command);
      expect(code, stderr).toBe(0);
      expect(stdout).toMatch(output);
      expect(stderr).toMatch(reason);
      expect(stderr).toContain('using the last applied configuration of dogs');
    }
  });
});

test('an invalid lab.yaml is still an error if no lab was created from it, and creates no host', async () => {
  const cwd = createProject();
  append('pakages: []')(cwd);

  const { code, stderr } = await run(cwd, 'status');

  expect(stderr).toMatch(/^lab: lab\.yaml:6:1: /);
  expect(code).toBe(2);
  expect(existsSync(join(cwd, 'world'))).toBe(false);
});

test('an invalid lab.yaml with a new name does not select the old lab', async () => {
  const cwd = createProject();
  await run(cwd, 'up');
  writeFileSync(join(cwd, 'lab.yaml'), `${labYaml.replace('dogs', 'cats')}pakages: []`);

  expect((await run(cwd, 'destroy --yes')).code).toBe(2);
});

test('a lab.yaml that is not a regular file is reported as such', async () => {
  const { code, stderr } = await run(createProject(), 'status --file .');

  expect(stderr).toContain('is not a regular file');
  expect(code).toBe(2);
});
