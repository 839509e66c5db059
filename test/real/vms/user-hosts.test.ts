import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { getSandboxPaths } from '../../../src/places/sandbox/host/paths.ts';
import { getSandboxNsenterArgs } from '../../../src/places/sandbox/host/start.ts';
import {
  directory as parent,
  type CliResult,
  environment,
  expectSuccess,
  lab,
  parseSummary,
  logDuration,
} from '../lab.ts';
import { getLocalMachine } from '../../../src/places/sandbox/machines.ts';

/*
 * Tests `hosts:` in lab.yaml. ayanami and rei are another lab's two sandbox hosts, which already share /guests and
 * root's SSH keys. They are reached through ProxyCommand rather than a network. Only the last test uses the shared
 * directory.
 */

const directory = join(parent, 'users-hosts');
const sandboxFile = join(directory, 'boxes.yaml');
const file = join(directory, 'lab.yaml');
const { state, ssh: keys, pid } = getSandboxPaths('ownboxes', getLocalMachine(environment));
/** The sandbox hosts' PID files. */
const [ayanami, rei] = [pid, join(state, 'host2/pid')];

/** Runs a program in the sandbox host whose PID file is $1. */
const enter = join(directory, 'enter');
const enterScript = `#!/bin/sh
leader=$(pgrep -P $(cat "$1") -x systemd)
shift
exec nsenter ${getSandboxNsenterArgs(getLocalMachine(), '$leader').join(' ')} --mount --uts \
--ipc --net --pid -- env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root "$@"
`;
const onHost = async (pidFile: string, script: string) => (await execa(enter, [pidFile, 'sh', '-c', script])).stdout;
const withSshStub = { PATH: `${join(directory, 'bin')}:${process.env.PATH}` };
const run = (verb: string, ...args: readonly string[]): Promise<CliResult> =>
  lab([verb, '--file', file, ...args], withSshStub);
/** Lets ssh reach these hosts, and no others. */
function setReachableHosts(hosts: Readonly<Record<string, string>>): void {
  const proxies = Object.entries(hosts).map(
    ([name, pidFile]) => `Host ${name}\nProxyCommand ${enter} ${pidFile} /usr/sbin/sshd -i -o UsePAM=no\n`,
  );
  const login = `Host *\nIdentityFile ${keys}/id_ed25519\nUserKnownHostsFile ${keys}/known_hosts\n`;
  writeFileSync(join(directory, 'ssh_config'), proxies.join('') + login);
}
const mustRun = async (verb: string, ...args: readonly string[]) => {
  const result = await run(verb, ...args);
  expectSuccess(result);
  return result;
};

/** Bridges both hosts into one network and adds their names to the /etc/hosts that they share. */
async function createBridges(): Promise<void> {
  const bridge = (address: string, nic: string) =>
    `ip link show br0 || { ip link add br0 type bridge; ip address add ${address}/24 dev br0; ip link set br0 up; }; ` +
    `ip link set ${nic} master br0 up`;
  await onHost(ayanami, bridge('10.9.8.1', 'to-host2'));
  await onHost(rei, bridge('10.9.8.2', 'to-host1'));
  await onHost(rei, 'grep rei /etc/hosts || printf "10.9.8.1 ayanami\\n10.9.8.2 rei\\n" >> /etc/hosts');
}

/** Lists whatever the lab may have left on a host. */
const listLabTraces = (pid: string) =>
  onHost(
    pid,
    'virsh list --all --name; ls -A /guests /srv/own /etc/cluster /var/lib/cluster-lab 2> /dev/null; ' +
      'systemctl is-active fence_virtd; true',
  );

describe('two user-provided hosts', () => {
  let before: readonly string[];

  beforeAll(async () => {
    mkdirSync(join(directory, 'bin'), { recursive: true });
    writeFileSync(
      sandboxFile,
      'name: ownboxes\nhypervisor: kvm\nhost: sandbox\nguests: [unused]\n' + 'cluster: { stack: none }\n',
    );
    writeFileSync(
      file,
      `name: own
hosts: { ayanami: qemu+ssh://root@ayanami/system, rei: qemu+ssh://root@rei/system }
guests: { molly: {}, frederick: {} }
disks: {}
image: { path: /srv/own/default.img, shared: false }
cluster: { stack: none }
network: { bridge: br0, subnet: 10.9.8.0/24 }
`,
    );
    expectSuccess(await lab(['up', '--yes', '--hosts', '2', '--only', 'sandbox', '--file', sandboxFile]));
    setReachableHosts({ ayanami, rei });
    const ssh = `#!/bin/sh\nPATH=\${PATH#*:} exec ssh -F ${join(directory, 'ssh_config')} "$@"\n`;
    writeFileSync(join(directory, 'bin/ssh'), ssh, { mode: 0o755 });
    writeFileSync(enter, enterScript, { mode: 0o755 });
    await createBridges();
    // Installing an OS image on each host would take minutes.
    for (const host of [ayanami, rei])
      await onHost(host, 'mkdir /srv/own && cp --sparse=always /guests/default.img* /srv/own');
    before = await Promise.all([ayanami, rei].map(listLabTraces));
  });

  afterAll(async () => expectSuccess(await lab(['sandbox', 'destroy', '--yes', '--file', sandboxFile])));

  it('lab up creates guests that can fence each other, and a second run changes nothing', async () => {
    logDuration('up on two user-provided hosts', await mustRun('up', '--yes'));
    expect(parseSummary(await mustRun('up', '--json'))).toMatchObject({ changed: 0, later: 0, failed: 0 });
  });

  it('lab move refuses to migrate a guest with a local disk', async () => {
    const disks = 'cd /srv/own && ls molly.img frederick.img 2> /dev/null; true';
    expect(await Promise.all([ayanami, rei].map((host) => onHost(host, disks)))).toEqual([
      'molly.img',
      'frederick.img',
    ]);
    const move = await run('move', 'molly', 'rei');
    expect(move.code).toBe(1);
    expect(move.stderr).toContain('cannot migrate molly because its disk is local to ayanami');
  });

  it('while rei is unreachable, lab status shows the rest and lab up changes nothing', async () => {
    await mustRun('disconnect');
    setReachableHosts({ ayanami });
    expect(JSON.parse((await mustRun('status', '--json')).stdout)).toMatchObject({
      unreachable: ['rei'],
      guests: [{ host: 'ayanami' }, { host: 'rei', domain: 'unknown' }],
    });
    const up = await run('up', '--yes');
    expect(up.code).toBe(1);
    expect(up.stderr).toContain('cannot reach rei');
  });

  it('lab destroy reports what is left on rei and removes it once rei is back', async () => {
    const destroyed = await run('destroy', '--yes');
    expect(destroyed.code).toBe(1);
    expect(destroyed.stderr).toContain('could not remove frederick, anything else that belongs to own on rei');
    expect(await onHost(rei, 'virsh list --name')).toContain('frederick');
    setReachableHosts({ ayanami, rei });
    await mustRun('destroy', '--yes');
    expect(await Promise.all([ayanami, rei].map(listLabTraces))).toEqual(before);
  });

  it('lab move live-migrates a guest whose disk is in a shared directory', async () => {
    const oneGuest = readFileSync(file, 'utf8')
      .replace(/^image:.*\n/m, '')
      .replace(', frederick: {}', '');
    writeFileSync(file, oneGuest);
    await mustRun('up', '--yes');
    await mustRun('ssh', 'molly', '--', 'touch /run/kept');

    expect((await mustRun('move', 'molly', 'rei')).stdout).toMatch(/the guest was unreachable for \d+ ms/);

    expect(await onHost(rei, 'virsh list --name')).toContain('molly');
    await mustRun('ssh', 'molly', '--', 'ls /run/kept');
    expect(parseSummary(await mustRun('up', '--json'))).toMatchObject({ changed: 0, later: 0, failed: 0 });
  });

  it('lab move resumes after failing at each of its changes', async () => {
    // Each run applies one more change: it writes the new config file, migrates the guest, or removes the old file.
    for (const step of ['move.domain', 'move.old-file']) {
      const move = await lab(['move', '--file', file, 'molly', 'ayanami'], { ...withSshStub, LAB_INTERRUPT: 'fail:2' });
      expect(move.stderr).toContain(`(${step})`);
      expect(move.stderr).toMatch(/To resume: .*lab move molly ayanami/);
    }

    expect(parseSummary(await mustRun('move', 'molly', 'ayanami', '--json'))).toMatchObject({ changed: 1, failed: 0 });

    expect(await onHost(ayanami, 'virsh list --name')).toContain('molly');
    expect(await onHost(rei, 'find /var/lib/cluster-lab/own/domains -name molly')).toBe('');
  });
});
