import { copyFileSync, existsSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { localChannel } from '../../src/hosts/channel.ts';
import { ShellHost } from '../../src/hosts/shell-host.ts';
import { thisMachine } from '../../src/sandbox/machines.ts';
import { missingPackages } from '../../src/steps/packages.ts';
import { bootMachine } from '../real/machine.ts';

// Runs only with LAB_REAL_CLOUD, because it builds an image, and its guests boot slowly without KVM.
describe.runIf(process.env.LAB_REAL_CLOUD)('guests from a cloud image, for an ordinary user', () => {
  let machine: Awaited<ReturnType<typeof bootMachine>>;

  async function ada(script: string): Promise<string> {
    const { exitCode, all, durationMs } = await machine.ada(script);
    process.stdout.write(`  ${script}: ${(durationMs / 1000).toFixed(1)} s\n`);
    expect(exitCode, all.slice(-4000)).toBe(0);
    return all;
  }

  beforeAll(async () => {
    const local = new ShellHost('local', async () => localChannel);
    for (const change of await missingPackages(local, ['mmdebstrap', 'fdisk', 'dosfstools', 'mtools', 'qemu-utils']))
      if (change.is === 'command') await execa(change.argv[0], change.argv.slice(1));
    await local.close();

    machine = await bootMachine('bookworm');
    const [built, image] = [join(thisMachine().cache, 'cloud.qcow2'), join(machine.home, 'cloud.qcow2')];
    if (!existsSync(built)) await execa(resolve('test/long/cloud-image.sh'), [built]);
    copyFileSync(built, image);
    const { stdout } = await execa('sha256sum', [image]);
    const install = `{ cloud: /home/cloud.qcow2, sha256: ${stdout.slice(0, 64)} }`;
    writeFileSync(
      join(machine.home, 'lab.yaml'),
      `name: cloud\nhypervisor: kvm\nguests: { molly: {}, frederick: {} }\nimage: { install: ${install} }\n`,
    );
    await machine.giveImages('box');
    await ada('cp /home/lab.yaml .');

    // Ada learns what is missing, and root types it.
    const { all } = await machine.ada('lab up --yes');
    const commands = [...all.matchAll(/^ +type: (.+)$/gm)].map(([, command]) => command);
    const typed = await machine.root(`set -e; sudo() { "$@"; }; ${commands.join('; ')}`, 'y\ny\n');
    expect(typed.exitCode, all + typed.all).toBe(0);
  });
  // eslint-disable-next-line @typescript-eslint/no-unnecessary-condition -- It is undefined if beforeAll failed.
  afterAll(() => machine?.end());

  it('form a cluster with a GFS2, and a second lab up changes nothing', async () => {
    await ada('lab up --yes');
    const summary = (await ada('lab up --json')).trim().split('\n').at(-1) ?? '';
    expect(JSON.parse(summary)).toMatchObject({ changed: 0, later: 0, failed: 0 });
  });

  it('were configured by cloud-init', async () => {
    const facts = await ada('lab ssh molly -- "cloud-init status --long; hostname; id debian; resolvectl dns"');
    expect(facts).toContain('status: done');
    expect(facts).toContain('/var/lib/cloud/seed/nocloud');
    expect(facts).toMatch(/^molly$/m);
    expect(facts).toContain('(debian)');
    expect(facts).toContain('(eth0): 192.168.77.1');
  });
});
