import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import { getLocalMachine } from '../../src/places/sandbox/machines.ts';

/** lab.yaml fragments for the kinds of lab whose images several tests share. */
export const labKinds = {
  containers: 'hypervisor: container',
  containersWithoutCluster: 'hypervisor: container\ncluster: { stack: none }',
  containersWithPcs: 'hypervisor: container\nsetup: { packages: [pcs, crmsh, iptables, libxml2-utils] }',
  machines: 'hypervisor: kvm\ncluster: { stack: none }',
};

/**
 * Builds the images for a kind of lab, unless they are cached.
 * @returns their cache names, such as `box-6ecf8bd892f300b4`
 */
export async function ensureImages(kind: keyof typeof labKinds): Promise<readonly string[]> {
  const cwd = mkdtempSync(join(tmpdir(), 'labtest-'));
  writeFileSync(join(cwd, 'lab.yaml'), `name: images\nhost: sandbox\nguests: [molly]\n${labKinds[kind]}\n`);
  const sandbox = (...args: readonly string[]) =>
    execa(resolve('lab'), ['sandbox', ...args], { cwd, env: { XDG_STATE_HOME: cwd }, stdin: 'ignore' });

  const { stdout: plan } = await sandbox('up', '--dry-run', '--json');
  const names = [...new Set(plan.match(/\b(box|guests|packages)-[0-9a-f]{16}\b/g))];
  if (!names.every((name) => existsSync(join(getLocalMachine().cache, name)))) {
    await sandbox('up');
    await sandbox('destroy', '--yes');
  }
  rmSync(cwd, { recursive: true });
  return names;
}
