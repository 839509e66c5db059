import { mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { FileTree } from '../../src/places/simulator/file-tree.ts';

/* Paths on a simulated host must resolve inside its root directory or one of its mounts. */

const world = mkdtempSync(join(tmpdir(), 'lab-tree-'));
const root = join(world, 'molly');
mkdirSync(join(root, 'etc/init.d'), { recursive: true });
mkdirSync(join(world, 'shared'));
writeFileSync(join(root, 'etc/hosts'), '');
const links = { rc: '/etc/init.d', up: '../../..', 'etc/self': 'hosts', a: 'b', b: 'a' };
for (const [path, target] of Object.entries(links)) symlinkSync(target, join(root, path));

const tree = new FileTree(
  root,
  () => 0,
  () => [{ at: '/srv', root: () => join(world, 'shared') }],
);

test.each([
  ['/', false, 'molly'],
  ['/etc//./hosts', false, 'molly/etc/hosts'],
  ['/etc/../../../etc/hosts', false, 'molly/etc/hosts'],
  ['/rc/ntpd', false, 'molly/etc/init.d/ntpd'],
  ['/rc/../hosts', false, 'molly/etc/hosts'],
  ['/up/etc/self', false, 'molly/etc/hosts'],
  ['/srv/x', false, 'shared/x'],
  ['/srv/../etc', false, 'molly/etc'],
  ['/etc/self', true, 'molly/etc/self'],
  ['/rc/', true, 'molly/rc'],
  // `rm -rf /..` removes one host's files, not the whole world's.
  ['/..', true, 'molly'],
  ['/etc/..', true, 'molly'],
  ['/etc/.', true, 'molly/etc'],
])('%s (keeping the last link: %s) resolves to %s', (path, keepLink, expected) => {
  expect(tree.realPath(path, keepLink)).toBe(join(world, expected));
});

test('a symlink loop does not resolve', () => {
  expect(() => tree.realPath('/a')).toThrow('Too many levels of symbolic links');
});
