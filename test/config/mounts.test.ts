import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { buildRecipeChapters } from '../../recipes/index.ts';
import { listFilesOutsideProject } from '../../src/api/preflight/outside-files.ts';
import { getTestSnapshotName } from '../../src/experiment/test-runner/resettable-cluster.ts';
import { getLocalMachine } from '../../src/places/sandbox/machines.ts';
import { createResolver } from '../lab-resolver.ts';

/** Creates a project with the file `code/agent` and lab's state directory `state`. */
function createProject() {
  const directory = mkdtempSync(join(tmpdir(), 'lab-mounts-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const name of ['code', 'state']) mkdirSync(join(directory, name));
  writeFileSync(join(directory, 'code/agent'), 'one');
  const file = join(directory, 'lab.yaml');
  const resolveLab = (yaml: string, machine = getLocalMachine()) =>
    createResolver(`guests: {molly: {}}\n${yaml}`, file, undefined, [join(directory, 'state')])({ machine });
  return { directory, file, resolveLab };
}

test.for([
  ['mounts: {from: ., to: /src}', /:2:9: mounts: .* expected a list of directories/],
  ['mounts: [{from: ., to: src}]', /:2:24: mounts.0.to: .* expected an absolute path/],
  ['mounts: [{from: ., to: /}]', /expected an absolute path/],
  ['mounts: [{from: ., to: /proc/x}]', /outside \/dev, \/proc/],
  ['mounts: [{from: ., to: /usr/lib}]', /would hide \/usr\/lib\/systemd.*\n.*dedicated mount point/],
  ['mounts: [{from: ., to: /src, writeable: true}]', /did you mean .?writable/],
  ['mounts: [{from: ., to: /src}, {from: code, to: /src/code}]', /mounts.1.to: .* overlaps \/src/],
  ['mounts: [{from: ., to: /shared/code}]', /overlaps \/shared/],
  ['mounts: [{from: cod, to: /src}]', /:2:17: mounts.0.from: .*cod does not exist/],
  ['mounts: [{from: code/agent, to: /src}]', /agent is not a directory/],
  ['mounts: [{from: code, to: /etc/corosync}]', /would hide \/etc\/corosync\/\S+, which is managed by lab/],
  ['mounts: [{from: code, to: /opt/x}]\nsetup: {files: [{from: code/agent, to: /opt/x/a}]}', /would hide \/opt\/x\/a,/],
  ['mounts: [{from: code, to: /opt/code}]\nsetup: {files: [{from: ., to: /opt}]}', /would hide \/opt\/code,/],
  [
    'mounts: [{from: code, to: /src, writable: true}]',
    /:2:43: writable mounts are not supported when the guests are VMs/,
  ],
] as const)('rejects %s', ([yaml, message]) => {
  expect(() => buildRecipeChapters(createProject().resolveLab(yaml))).toThrow(message);
});

test('only local containers support writable mounts and need no copy', () => {
  const { resolveLab } = createProject();
  const yaml = 'hypervisor: container\nmounts: [{from: code, to: /src, writable: true}]';
  const server = { ...getLocalMachine(), login: { destination: 'server', at: 'ssh://server', shared: '' } };

  expect(buildRecipeChapters(resolveLab(yaml)).flatMap(({ steps }) => steps.map(({ id }) => id))).not.toContain(
    '6.mounts-molly',
  );
  expect(() => buildRecipeChapters(resolveLab(yaml, server))).toThrow('the guests run on a remote machine');
});

test("a copy excludes lab's directories", () => {
  const [mount] = createProject().resolveLab('mounts: [{from: ., to: /src}]').mounts;

  expect(mount?.from.entries().map(({ name }) => name)).toEqual(['.', 'code', 'code/agent']);
});

test('a directory outside the project requires approval, even behind a symlink', () => {
  const [{ directory, file, resolveLab }, other] = [createProject(), createProject()];
  symlinkSync(other.directory, join(directory, 'link'));
  const lab = resolveLab('mounts: [{from: ., to: /src}, {from: link, to: /other}]');
  writeFileSync(file, lab.source);

  expect(listFilesOutsideProject(lab, { file })).toEqual([other.directory]);
});

test('an edit requires a new test cluster if setup copies the directory, but not if it is mounted', () => {
  const { directory, resolveLab } = createProject();
  const getSnapshotNames = () =>
    ['mounts: [{from: code, to: /src}]', 'setup: {files: [{from: code, to: /src}]}'].map((config) =>
      getTestSnapshotName(resolveLab(config)),
    );
  const before = getSnapshotNames();

  writeFileSync(join(directory, 'code/agent'), 'other');

  expect(getSnapshotNames().map((name, n) => name === before[n])).toEqual([true, false]);
});
