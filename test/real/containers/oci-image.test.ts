import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { directory as parent, environment } from '../lab.ts';
import { createLayer, createOciImage, ensureNodeLayer } from '../oci.ts';

/* Containers from OCI images. unprivileged-user.test.ts covers unprivileged users and registries. */

const directory = join(parent, 'own-image');
const state = join(directory, 'state');
const inProject = (name: string) => join(directory, name);

/** Runs lab, checks its exit code and returns its output. */
async function expectExit(code: number, ...args: readonly string[]): Promise<string> {
  const env = { ...environment, XDG_STATE_HOME: state };
  const { exitCode, all } = await execa(resolve('lab'), args, {
    cwd: directory,
    env,
    reject: false,
    stdin: 'ignore',
    all: true,
  });
  expect(exitCode, all.slice(-4000)).toBe(code);
  return all;
}

const writeLab = (rest: string) => writeFileSync(inProject('lab.yaml'), `name: own\nhypervisor: container\n${rest}\n`);
const listStateFiles = () =>
  existsSync(state) ? readdirSync(state, { recursive: true }).filter((name) => name !== 'lab') : [];

/** Returns a script that creates empty programs and units. */
const stubFilesScript = (programs: string) => `mkdir -p usr/bin usr/lib/systemd/system etc; cd usr
for name in ${programs}; do install /dev/null bin/$name; done
install /dev/null lib/systemd/systemd; \
touch lib/systemd/system/corosync.service lib/systemd/system/pacemaker.service; cd ..`;
const clusterPrograms =
  'corosync corosync-cfgtool corosync-cmapctl corosync-quorumtool ' +
  'pacemakerd crm_mon crm_resource cibadmin stonith_admin';

beforeAll(() => mkdirSync(directory, { recursive: true }));
afterAll(() => expectExit(0, 'sandbox', 'destroy', '--yes'));

describe('an unusable image', () => {
  it('is rejected with a list of the missing software, leaving nothing behind', async () => {
    const script =
      `${stubFilesScript(`sh stat sha256sum systemctl ${clusterPrograms}`)}\n` +
      'echo \'ID="rocky"\n' +
      'ID_LIKE="rhel"\' > etc/os-release';
    await createOciImage(`oci-archive:${inProject('poor.tar')}`, [await createLayer(inProject('poor'), script)]);
    writeLab('image: { oci: oci-archive:poor.tar }\nguests: 2');

    const first = await expectExit(2, 'up');
    const fromCache = await expectExit(2, 'up', '--dry-run');

    for (const output of [first, fromCache]) {
      expect(output).toContain(
        'lab.yaml:3:15: image.oci: the image is missing required software: sshd, ip, setsid and fence_xvm',
      );
      expect(output).toMatch(/RUN dnf install .* openssh-server iproute util-linux fence-virt$/m);
    }
    expect(listStateFiles()).toEqual([]);
  });

  it('is rejected if it does not exist', async () => {
    writeLab('guests: { molly: { image: { oci: docker-archive:none.tar } } }');

    expect(await expectExit(2, 'up')).toMatch(/lab\.yaml:3:34: guests\.molly\.image\.oci: [^]*no such file/);
    expect(listStateFiles()).toEqual([]);
  });

  it('cannot modify host files through symlinks or create device nodes', async () => {
    const outside = inProject('outside');
    mkdirSync(outside);
    for (const name of ['secret', 'ssh_host_rsa_key']) writeFileSync(join(outside, name), 'mine', { mode: 0o600 });
    const links = `mkdir -p etc/systemd dev ".${outside}" "x\n\
4777 ${outside}"; install -m 4755 /dev/null "x\n4777 ${outside}/secret"
for path in etc/ssh etc/cluster-lab etc/systemd/system way; do ln -s ${outside} $path; done
ln -s ${outside}/secret etc/os-release; mkfifo etc/passwd; mknod -m 666 dev/disk b 254 0; echo ${outside} > unique`;
    const throughLink = 'mkdir way; echo theirs > way/secret; tar -cf ../through.tar way/secret';
    await createLayer(inProject('second'), throughLink);
    await createOciImage(`oci-archive:${inProject('hostile.tar')}`, [
      await createLayer(inProject('links'), links),
      inProject('through.tar'),
    ]);
    writeLab('image: { oci: oci-archive:hostile.tar }\nguests: 2');

    const output = await expectExit(2, 'up', '--json');

    expect(output).toContain('the image is missing required software: systemd');
    expect(readdirSync(outside)).toEqual(['secret', 'ssh_host_rsa_key']);
    expect(readFileSync(join(outside, 'secret'), 'utf8')).toBe('mine');
    expect(statSync(join(outside, 'secret')).mode & 0o7777).toBe(0o600);
    const [, cached = ''] = /cache it as ([^"]+)/.exec(output) ?? [];
    expect((await execa('find', [cached, '-name', 'disk', '-printf', '%y'])).stdout).toBe('f');
    await execa('rm', ['-rf', cached]);
  });
});

describe('a rolling upgrade from Debian 12 to an image of Debian 14', () => {
  const versions = async () =>
    (await expectExit(0, 'ssh', '--all', '--', 'pacemakerd --version')).match(/\w+: Pacemaker \d/g)?.sort();
  const image = 'image: { install: { debian: bookworm } }';
  const upgraded = `${image}\nguests: { molly: {}, frederick: { image: { oci: docker-archive:node.tar } } }`;

  it('asks before recreating a guest', async () => {
    await createOciImage(`docker-archive:${inProject('node.tar')}`, [await ensureNodeLayer('forky')]);
    writeLab(`${image}\nguests: [molly, frederick]`);
    await expectExit(0, 'up');
    await expectExit(0, 'snapshot', 'save', 'before');
    writeLab(upgraded);

    expect(await expectExit(2, 'up')).toContain(
      'all files on frederick (its OS image has changed from bookworm to oci-',
    );

    expect(await versions()).toEqual(['frederick: Pacemaker 2', 'molly: Pacemaker 2']);
  });

  it('runs Pacemaker 2 and 3 in one cluster without restarting the other guest', async () => {
    await expectExit(0, 'ssh', 'molly', '--', 'touch /run/kept');

    await expectExit(0, 'up', '--yes');

    expect(await versions()).toEqual(['frederick: Pacemaker 3', 'molly: Pacemaker 2']);
    await expectExit(0, 'ssh', 'molly', '--', 'ls /run/kept && ! stonith_admin --history frederick | grep frederick');
    expect(await expectExit(0, 'ssh', 'frederick', '--', 'systemctl is-system-running')).toContain('running');
    expect(await expectExit(0, 'up')).toContain('nothing to do');
  });

  it('warns and continues if the archive is missing', async () => {
    await execa('rm', [inProject('node.tar')]);

    expect(await expectExit(0, 'up')).toMatch(/cannot read the image docker-archive:node\.tar[^]*nothing to do/);
  });

  // The old guest cannot rejoin a cluster that has run on Pacemaker 3 alone (docs/guides/guests-disks-networks.md).
  it('lets the new guest fence the old one, with its own Pacemaker and fence_xvm', async () => {
    await expectExit(0, 'ssh', 'frederick', '--', 'stonith_admin --fence molly');

    expect(await expectExit(0, 'sandbox', 'ssh', '--', 'virsh domstate molly')).toContain('shut off');
  });

  it('rolls back to the old OS with a snapshot', async () => {
    await expectExit(0, 'snapshot', 'restore', 'before', '--yes');

    expect(await versions()).toEqual(['frederick: Pacemaker 2', 'molly: Pacemaker 2']);
  });
});
