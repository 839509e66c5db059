import { cpSync, existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { quote } from '../../../src/hosts/quote.ts';
import { bootMachine } from '../machine.ts';
import { imagesOf } from '../images.ts';
import { layerOf, makeImage } from '../oci.ts';

// @module-tag variant

/*
 * Ada has a new Debian server, a home directory with a blank in its name, and no sudo.
 * LAB_REAL_MACHINE chooses the release of the server, or `all` of them, and lab then builds all images there.
 * By default, Ada gets the images from the cache of this machine.
 */

const chosen = process.env.LAB_REAL_MACHINE;
const releases = chosen === 'all' ? ['bookworm', 'trixie'] : [chosen ?? 'bookworm'];
const inCache = /^(box|guests|tag)-[0-9a-f]{16}$|^kvm-starts-no-kernel$/;

describe.each(releases)('an ordinary user of a new machine with %s', (release) => {
  let machine: Awaited<ReturnType<typeof bootMachine>>;
  beforeAll(async () => {
    const began = performance.now();
    machine = await bootMachine(release);
    told('a new machine', performance.now() - began);
  });
  // eslint-disable-next-line @typescript-eslint/no-unnecessary-condition -- It is undefined if beforeAll failed.
  afterAll(() => machine?.end());

  const told = (what: string, ms: number) =>
    process.stdout.write(`  ${release}: ${what}: ${(ms / 1000).toFixed(1)} s\n`);

  /** Ada logs in, runs lab, and logs out. @returns what lab printed */
  async function lab(args: string): Promise<string> {
    const { exitCode, all, durationMs } = await machine.ada(`lab ${args}`);
    told(`lab ${args}`, durationMs);
    expect(exitCode, all.slice(-4000)).toBe(0);
    return all;
  }

  it('learns at once what is missing, and which commands help', async () => {
    // A program that starts lab for Ada without a login, as cron does.
    const asAda = 'setpriv --reuid=ada --regid=ada --init-groups --reset-env sh -lc';
    // Only an empty box shows that nesting is missing. For the mount, see the test of a container below.
    await machine.root('cp /proc/meminfo /tmp/meminfo; mount --bind /tmp/meminfo /proc/meminfo');
    const refused = await machine.root(`${asAda} "cd; lab up"`);
    await machine.root('umount /proc/meminfo');
    expect(refused.exitCode).toBe(1);
    expect(refused.all).toContain('switch on nesting');
    const hints = [...refused.all.matchAll(/^ +type: (.+)$/gm)].map(([, command]) => command);
    expect(hints).toEqual([
      expect.stringMatching(/^sudo apt-get .*mmdebstrap.* uidmap/),
      'sudo loginctl enable-linger ada',
    ]);
    for (const hint of hints) {
      const typed = await machine.root(`sudo() { "$@"; }; ${hint}`, 'y\n');
      expect(typed.exitCode, typed.all).toBe(0);
    }
  });

  it.runIf(chosen === undefined)('gets images that exist already', async () => {
    await machine.ada(`echo '{guests: [molly], cluster: {stack: none}}' > lab.yaml`);
    await machine.giveImages(await imagesOf('machines'));
    expect((await machine.root('ls /home/Ada*/.cache/lab')).stdout.split('\n')).toHaveLength(2);
  });

  // LXC mounts files of its own over some files of /proc. The kernel then allows no new /proc in a user namespace.
  it('learns that its container needs nesting before anything is built', async () => {
    await machine.root('cp /proc/meminfo /tmp/meminfo; mount --bind /tmp/meminfo /proc/meminfo');
    const { exitCode, all } = await machine.ada('lab sandbox up');
    await machine.root('umount /proc/meminfo');
    expect(exitCode).toBe(1);
    expect(all).toContain('switch on nesting');
    expect(all).not.toContain('Build');
  });

  it('starts a box after su, with the variables of root', async () => {
    const ofRoot =
      'PATH=/usr/local/bin:/usr/bin:/bin XDG_RUNTIME_DIR=/run/user/0 ' +
      'DBUS_SESSION_BUS_ADDRESS=unix:path=/run/user/0/bus TMPDIR=/root';
    const { exitCode, all } = await machine.root(`${ofRoot} su ada -c 'cd; /usr/local/bin/lab sandbox up'`);
    expect(exitCode, all).toBe(0);
    await lab('sandbox destroy --yes');
  });

  // Any device can stand for KVM, because only the right to open it counts here.
  it.skipIf(existsSync('/dev/kvm'))('lets QEMU open /dev/kvm if the user is in its group', async () => {
    await machine.root('groupadd -f kvm; mknod -m 660 /dev/kvm c 1 3; chgrp kvm /dev/kvm; usermod -aG kvm ada');
    const emulator = '#!/bin/sh\n: <> /dev/kvm && exec qemu-system-x86_64 "$@"\n';
    const domain = `<domain type='qemu'><name>one</name><memory unit='MiB'>32</memory>\
<os><type arch='x86_64'>hvm</type></os>
      <devices><emulator>/usr/local/bin/emulator</emulator></devices></domain>`;
    const script =
      'printf %s "$0" > /usr/local/bin/emulator; chmod 755 /usr/local/bin/emulator; printf %s "$1" > /tmp/xml';
    await lab('sandbox up');
    await lab(`sandbox ssh -- ${quote(['sh', '-c', `${script}; virsh create /tmp/xml`, emulator, domain])}`);
    await lab('sandbox destroy --yes');
    await machine.root('rm /dev/kvm');
  });

  // By default, the journeys show this, on Debian 12.
  const withGuests = it.runIf(chosen !== undefined);

  withGuests('builds a cluster with a shared GFS2', async () => {
    await lab('up');
    expect(await lab('ssh frederick -- findmnt --types gfs2')).toContain('/shared');
  });

  withGuests('fences a guest, which comes back', async () => {
    await lab('fence-test --yes --real frederick');
  });

  withGuests('changes nothing with another lab up', async () => {
    const summary = (await lab('up --json')).trim().split('\n').at(-1) ?? '';
    expect(JSON.parse(summary)).toMatchObject({ changed: 0, later: 0, failed: 0 });
  });

  withGuests('makes a cluster of containers too, and tests an agent there', async () => {
    cpSync('examples/promotable', join(machine.home, 'promotable'), { recursive: true });
    const fenced = '#!/bin/sh -e\nlab fault power frederick\nlab wait --fenced frederick\nlab up\n';
    writeFileSync(join(machine.home, 'promotable/test/fenced.sh'), fenced, { mode: 0o755 });
    await machine.root('chown -R ada /home/promotable');
    const inExample = async (args: string) => {
      const { exitCode, all, durationMs } = await machine.ada(`cd /home/promotable && lab ${args}`);
      told(`containers: lab ${args}`, durationMs);
      expect(exitCode, all.slice(-4000)).toBe(0);
    };
    for (const args of ['up', 'fence-test --yes --real frederick', 'test --repeat 3', 'destroy --yes'])
      await inExample(args);
  });

  it('destroys the lab, and keeps only images and reports', async () => {
    await lab('sandbox up');
    await lab('destroy --yes');
    await machine.ada('rm -f lab.yaml');
    const lines = async (script: string) => (await machine.root(`cd /home/Ada*; ${script}`)).stdout.split('\n');
    expect((await lines('ls .cache/lab')).filter((name) => !inCache.test(name))).toEqual([]);
    expect(await lines('find . -type f -not -path "./.cache/lab/*" -not -path "*/lab-report/*" | sort')).toEqual([
      './.bash_logout',
      './.bashrc',
      './.profile',
    ]);
    expect(await lines('ps -eo uid=,comm= | awk "\\$1 >= 1000 { print \\$2 }" | sort')).toEqual([
      '(sd-pam)',
      'systemd',
    ]);
    expect(await lines('find /sys/fs/cgroup/user.slice -path "*/app.slice/*.scope"')).toEqual(['']);
  });

  it('is told of skopeo and umoci, and then gets an image from a registry or an archive', async () => {
    const layer = await layerOf(join(machine.home, 'layer'), 'mkdir etc; echo ID=debian > etc/os-release');
    await makeImage(`oci-archive:${join(machine.home, 'poor.tar')}`, [layer], '--dest-compress-format=zstd');
    const registry = 'docker://127.0.0.1:5000/poor:latest';
    const labWith = (image: string) => `{hypervisor: container, guests: 2, image: {oci: "${image}"}}`;
    const upWith = (image: string) => machine.ada(`cd /tmp; echo '${labWith(image)}' > lab.yaml; lab up --yes`);
    const [, typed = ''] = /type: sudo (apt-get .*)/.exec((await upWith(registry)).all) ?? [];
    expect(typed).toMatch(/ skopeo umoci$/);
    const installed = await machine.root(`set -e; sudo() { "$@"; }
      ${typed} --yes --no-install-recommends docker-registry
      sed -i '/^auth:/,/path:/d' /etc/docker/registry/config.yml && systemctl restart docker-registry
      chmod 644 /home/poor.tar
      skopeo copy --retry-times 5 --dest-tls-verify=false oci-archive:/home/poor.tar ${registry}`);
    expect(installed.exitCode, installed.all).toBe(0);

    // lab must unpack an image to see what it lacks.
    for (const image of [registry, 'oci-archive:/home/poor.tar'])
      expect((await upWith(image)).all).toContain('found an image without systemd');

    await machine.root('systemctl stop docker-registry');
  });
});
