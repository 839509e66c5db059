import { chmodSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { directory as parent } from '../real/lab.ts';
import { bootMachine } from '../real/machine.ts';
import { install, layerOf, makeImage, nodeLayer } from '../real/oci.ts';

/* Containers from OCI images, as an ordinary user on a new machine. A journey builds examples/own-image. */

beforeAll(() => install('skopeo'));
afterAll(() => rmSync(parent, { recursive: true, force: true }));

describe('an ordinary user', () => {
  let machine: Awaited<ReturnType<typeof bootMachine>>;
  const inProject = (name: string) => join(machine.home, 'Ada Lovelace', name);
  const resources = `<configuration><resources><primitive id="dummy" class="ocf" provider="heartbeat" type="Dummy">
<operations><op id="watch" name="monitor" interval="2s"/></operations></primitive></resources></configuration>`;
  const writeLab = (rest: string) => writeFileSync(inProject('lab.yaml'), `hypervisor: container\n${rest}\n`);
  const registry = 'docker://127.0.0.1:5000/node:latest';

  /** Runs a script as ada, and expects an exit code. @returns what it printed */
  async function ends(code: number, script: string): Promise<string> {
    const { exitCode, all } = await machine.ada(script);
    expect(exitCode, all.slice(-4000)).toBe(code);
    return all;
  }

  async function asRoot(script: string): Promise<void> {
    const { exitCode, all } = await machine.root(`export DEBIAN_FRONTEND=noninteractive; ${script}`, 'y\n');
    expect(exitCode, all.slice(-4000)).toBe(0);
  }

  /** Writes a test that passes only with this build of the image. */
  function expectsBuild(build: string): void {
    writeFileSync(inProject('build.sh'), `#!/bin/sh\nlab ssh molly -- grep -x ${build} /build\n`, { mode: 0o755 });
  }

  /** Makes the archive of a build of Debian 14. */
  async function build(name: string, ...options: readonly string[]): Promise<void> {
    const layers = [await nodeLayer('forky'), await layerOf(join(parent, name), `echo ${name} > build`)];
    await makeImage(`oci-archive:${inProject('node.tar')}`, layers, ...options);
  }

  beforeAll(async () => {
    machine = await bootMachine('bookworm');
    await build('first');
    writeFileSync(inProject('resources.xml'), resources);
  });
  afterAll(() => machine.end());

  test('is told of skopeo and umoci together with the other packages', async () => {
    writeLab(`image: { oci: ${registry} }\nguests: [molly, frederick]\ncluster: { resources: resources.xml }`);

    const [, typed = ''] = /type: (sudo apt-get .*)/.exec(await ends(1, 'lab up')) ?? [];

    expect(typed).toMatch(/slirp4netns.* skopeo umoci/);
    await asRoot(
      `${typed.replaceAll('sudo ', '')} --yes --no-install-recommends docker-registry; loginctl enable-linger ada`,
    );
  });

  test('gets a cluster from a registry on loopback', async () => {
    await asRoot("sed -i '/^auth:/,/path:/d' /etc/docker/registry/config.yml && systemctl restart docker-registry");
    await ends(0, `skopeo copy --retry-times 5 --dest-tls-verify=false oci-archive:node.tar ${registry}`);

    await ends(0, 'lab up');

    await ends(
      0,
      "lab ssh molly -- '! command -v apt-get && ! ls /usr/lib/systemd/systemd-networkd && grep forky /etc/os-release'",
    );
  });

  test('can fence a guest, and passes lab test and lab check', async () => {
    expectsBuild('first');

    await ends(0, 'lab fence-test --real frederick --yes');
    await ends(0, 'lab test build.sh');
    await ends(0, 'lab check');
  });

  test('gets a new lab from the cache while the registry is down', async () => {
    await ends(0, 'lab destroy --yes');
    await asRoot('systemctl stop docker-registry');

    expect(await ends(0, 'lab up')).toContain(`cannot read ${registry}`);
  });

  test('keeps the guests if an archive has the same image', async () => {
    writeLab('image: { oci: oci-archive:node.tar }\nguests: [molly, frederick]\ncluster: { resources: resources.xml }');
    await ends(0, 'lab ssh molly -- touch /run/kept');

    await ends(0, 'lab up && lab ssh molly -- ls /run/kept');
  });

  test('has each new build in the next test, also one that is packed with zstd', async () => {
    await ends(0, 'lab test build.sh');

    for (const name of ['second', 'third', 'fourth']) {
      await build(name, '--dest-compress-format=zstd');
      expectsBuild(name);
      await ends(0, 'lab test build.sh');
    }

    // The snapshot of the third build still existed when the fourth came.
    expect((await ends(0, 'lab sandbox ssh -- ls /guests')).match(/^@oci-/gm)).toHaveLength(2);
  });

  test('can fence a guest from an archive, and passes lab check', async () => {
    await ends(0, 'lab down && lab up && lab fence-test --real molly --yes');
    await ends(0, 'lab check');
  });

  test('has Pacemaker 2.1 and 3.0 in one cluster, from an archive and from the storage of podman', async () => {
    await ends(0, 'lab destroy --yes');
    await makeImage(`docker-archive:${inProject('old.tar')}`, [await nodeLayer('bookworm')]);
    chmodSync(inProject('old.tar'), 0o644);
    await ends(0, 'skopeo copy docker-archive:old.tar containers-storage:localhost/old:12');
    writeLab(
      'image: { oci: oci-archive:node.tar }\n' +
        'guests: { molly: { image: { oci: containers-storage:localhost/old:12 } }, frederick: {} }',
    );

    await ends(0, 'lab up && lab fence-test --real frederick --yes');

    const said = await ends(0, 'lab ssh --all -- pacemakerd --version');
    expect(said).toMatch(/molly: Pacemaker 2\.1/);
    expect(said).toMatch(/frederick: Pacemaker 3\.0/);
  });

  test('has no file left after lab destroy and lab prune', async () => {
    await ends(0, 'lab destroy --yes && lab prune --yes');

    expect(await ends(0, 'find .cache .local/state -path "*/lab/*"')).toBe('');
  });
});
