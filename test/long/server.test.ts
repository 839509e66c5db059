import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { directory as parent, expectDone, lab as run, told } from '../real/lab.ts';
import { bootMachine } from '../real/machine.ts';

/*
 * Ada has an ordinary account on a server that belongs to others, with their guests, networks and firewall rules.
 * lab runs on another machine, and reaches the server with ssh.
 */

const directory = join(parent, 'server');
const file = join(directory, 'lab.yaml');

/** A script that gives the server a guest, a network and a firewall rule of other people. */
const others = `set -e
export DEBIAN_FRONTEND=noninteractive
apt-get update --quiet
apt-get install --yes --quiet --no-install-recommends openssh-server \
libvirt-daemon-system libvirt-clients qemu-system-x86 dnsmasq-base iptables iproute2
virsh() { command virsh -q -c qemu:///system "$@"; }
# Without this, the address of the guest's card changes a second later, when no other machine has answered.
sysctl -qew net.ipv6.conf.default.accept_dad=0
virsh net-start default
virsh net-autostart default
iptables -A INPUT -p tcp --dport 3306 -s 10.0.2.0/24 -j ACCEPT
echo "<domain type='qemu'><name>webserver</name><memory unit='MiB'>64</memory>\
<os><type arch='x86_64' machine='pc'>hvm</type></os>
  <devices><interface type='network'><source network='default'/></interface></devices></domain>" > /tmp/xml
virsh define /tmp/xml
virsh start webserver
virsh autostart webserver`;

/**
 * Prints a line for each thing of the server that lab could change.
 * Leaves out the home directory of Ada, and her processes.
 */
const record = `virsh() { command virsh -q -c qemu:///system "$@"; }
for name in $(virsh list --all --name); do \
echo "domain $name $(virsh domstate $name) $(virsh domid $name) $(virsh dumpxml $name | sha256sum)"; done
for name in $(virsh net-list --all --name); do echo "network $name $(virsh net-dumpxml $name | sha256sum)"; done
dpkg-query -W -f 'package \${Package} \${Version}\\n'
find / -xdev "(" -path /proc -o -path /sys -o -path /run -o -path /home -o -path /tmp -o -path /var/log \
-o -path /var/cache -o -path /var/lib/libvirt/dnsmasq ")" -prune -o -printf '%M %u %g %s %T@ %p %l\\n'
ls -A /tmp /home /var/tmp
ip -o link | cut -d: -f2
ip -o address | tr -s ' ' | cut -d' ' -f2-4
ip route show table all | sed 's, linkdown,,'
ip rule
iptables-save | sed '/^#/d; s/ \\[.*//'
sysctl -a 2> /dev/null | \
grep -E '^(net.ipv4.(ip_forward|conf)|kernel.core_pattern|net.bridge|kernel.unpriv|user.max_user_n)'
ss -Hlntu | awk '{ print $1, $5 }' | sort
ps -eo user=,args= | grep -vE '^(ada|[0-9]{6}) ' | \
grep -vE '(ps|sshd|awk|sort|grep|sh) |\\[|systemd-(executor|run)|\\(sd-pam\\)|sd_pam'
systemctl list-units --type=service,socket,mount --state=active,failed --no-legend --plain --no-pager | \
cut -d' ' -f1 | grep -vE '^(user|run-user|home)'`;

describe('an ordinary account on a server of others', () => {
  let server: Awaited<ReturnType<typeof bootMachine>>;
  let before: readonly string[];

  const things = async () => (await server.root(record)).stdout.split('\n');
  /** The things that the server has, or had, since `before`. */
  const changes = async () => {
    const now = await things();
    return [...now.filter((line) => !before.includes(line)), ...before.filter((line) => !now.includes(line))];
  };
  const lab = (verb: string, ...args: readonly string[]) =>
    run([verb, '--file', file, ...args], { PATH: `${join(directory, 'bin')}:${process.env.PATH}`, TMPDIR: directory });
  const done = async (verb: string, ...args: readonly string[]) => {
    const ended = await lab(verb, ...args);
    expectDone(ended);
    told(`lab ${verb} ${args.join(' ')}`, ended);
    return ended.stdout;
  };

  beforeAll(async () => {
    server = await bootMachine('bookworm');
    const prepared = await server.root(others);
    expect(prepared.exitCode, prepared.all).toBe(0);
    mkdirSync(join(directory, 'bin'), { recursive: true });
    writeFileSync(file, 'name: visitor\nhypervisor: kvm\nhost: ssh://ada@server\nguests: {molly: {}, frederick: {}}\n');
    const key = join(directory, 'key');
    await execa('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
    const { stdout: ours } = await execa('ssh-keygen', ['-y', '-f', key]);
    await server.ada(`mkdir -m 700 .ssh; echo '${ours}' > .ssh/authorized_keys`);
    const { stdout: theirs } = await server.root('cat /etc/ssh/ssh_host_ed25519_key.pub');
    writeFileSync(join(directory, 'known_hosts'), `server ${theirs}\n`);
    const connect = 'exec 3<>/dev/tcp/127.0.0.1/22; cat <&0 >&3 & exec cat <&3';
    const config = join(directory, 'ssh_config');
    writeFileSync(
      config,
      `Host server
IdentityFile ${key}
UserKnownHostsFile ${join(directory, 'known_hosts')}
ProxyCommand nsenter --target ${server.systemd} --net bash -c '${connect}'
`,
    );
    // A ProxyCommand calls this ssh, too. Of several -F, ssh takes the last one.
    const { stdout } = await execa('which', ['ssh']);
    writeFileSync(join(directory, 'bin/ssh'), `#!/bin/sh\nexec ${stdout.trim()} -F ${config} "$@"\n`, {
      mode: 0o755,
    });
    before = await things();
  });
  afterAll(async () => {
    // eslint-disable-next-line @typescript-eslint/no-unnecessary-condition -- It is undefined if beforeAll failed.
    await server?.end();
    rmSync(directory, { recursive: true, force: true });
  });

  it('is enough for a cluster, once the server has two packages', async () => {
    const refused = await lab('up');
    expect(refused.code).toBe(1);
    const hint = /^ +type: (sudo .*)$/m.exec(refused.stderr)?.[1] ?? '';
    expect(hint).toMatch(/install slirp4netns uidmap$/);
    expect(await changes()).toEqual([]);
    const typed = await server.root(`sudo() { "$@"; }; ${hint}`, 'y\n');
    expect(typed.exitCode, typed.all).toBe(0);
    before = await things();

    await done('up');
    expect(await done('ssh', 'frederick', '--', 'findmnt --types gfs2')).toContain('/shared');
    expect(await changes()).toEqual([]);
  });

  it('fences a guest, which comes back', async () => {
    await done('fence-test', '--yes', '--real', 'frederick');
  });

  it('finds the lab again, which went on without a connection', async () => {
    await done('disconnect');
    expect(await done('status')).toMatch(/molly +192\.168\.77\.11 +running +running +online/);
  });

  it('runs a test on a fresh cluster', async () => {
    const script = join(directory, 'quorate.sh');
    writeFileSync(script, 'ssh molly corosync-quorumtool -s | grep "Quorate: *Yes"\n', { mode: 0o755 });
    await done('test', script);
  });

  it('is as it was after lab destroy, outside of Ada’s home', async () => {
    await done('destroy', '--yes');
    expect(await changes()).toEqual([]);
    expect((await server.ada('ls .local/state/lab')).stdout).toBe('');
  });
});
