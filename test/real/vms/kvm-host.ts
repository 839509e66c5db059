import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import { noCluster, directory as parent, type CliResult, environment, expectSuccess, lab as run } from '../lab.ts';
import { runScript } from '../shell.ts';
import { getLabStateDirectory } from '../../../src/labs/user-directories.ts';

/*
 * A KVM host with existing unmanaged domains, networks, a bridge, firewall rules and a fence_virtd.
 * The host is a separate sandbox, whose sshd is reached through ProxyCommand rather than a network.
 */

const directory = join(parent, 'kvm-host');
const sandboxFile = join(directory, 'box.yaml');
const debugLog = join(directory, 'debug.log');
/** Puts an ssh wrapper that is configured for the host first in PATH. */
export const env: NodeJS.ProcessEnv = {
  ...environment,
  PATH: `${join(directory, 'bin')}:${process.env.PATH}`,
  LAB_DEBUG: debugLog,
  // Keep the control sockets private, because concurrent test runs use the same hostnames.
  TMPDIR: directory,
};

const populateHostScript = `set -e
rm /etc/ssh/sshd_config.d/cluster-lab.conf # use the default host keys
ssh-keygen -A
apt-get update --quiet
apt-get purge --yes --quiet mmdebstrap # leave one prerequisite missing
install -d -m 0700 /root/.ssh /run/sshd
ip link add br-others type bridge
ip address add 10.99.0.1/24 dev br-others
ip link set br-others up
ip route add 10.50.0.0/16 via 10.99.0.2
# Mimic Docker: bridged packets go through iptables, which drops forwarded traffic.
echo 1 > /proc/sys/net/bridge/bridge-nf-call-iptables
iptables -N DOCKER-USER
iptables -I FORWARD -j DOCKER-USER
iptables -P FORWARD DROP
iptables -t nat -A POSTROUTING -s 172.17.0.0/16 ! -o docker0 -j MASQUERADE
# Other machines: 10.99.0.11 on the bridge, and 192.168.81.20 in an office.
# The office has a separate uplink and an open SSH connection to the host.
ip netns add others
outside() { nsenter --net=/run/netns/others "$@"; }
ip link add port1 master br-others type veth peer name printer netns others
ip link add uplink type veth peer name office netns others
ip address add 10.66.0.2/30 dev uplink
outside ip address add 10.99.0.11/24 dev printer
outside ip address add 10.66.0.1/30 dev office
outside ip address add 192.168.81.20/32 dev office
for nic in port1 uplink; do ip link set $nic up; done
for nic in printer office; do outside ip link set $nic up; done
outside ip route replace 10.66.0.0/30 dev office src 192.168.81.20
ip route add default via 10.66.0.1 dev uplink table 66
ip rule add priority 100 table main suppress_prefixlength 0
ip rule add priority 101 from 10.66.0.2 table 66
/usr/sbin/sshd -o LoginGraceTime=0 > /dev/null 2>&1
systemd-run --quiet --unit=login nsenter --net=/run/netns/others bash -c 'exec 3<> /dev/tcp/10.66.0.2/22; \
sleep infinity'
virsh() { command virsh -q -c qemu:///system "$@"; }
network() { echo "<network><name>$1</name><bridge name='$2'/>\
<ip address='$3' prefix='24'/></network>" > /tmp/xml; virsh net-define /tmp/xml; }
domain() { qemu-img create -q -f qcow2 "/srv/$1" 1M; echo "<domain type='qemu'><name>$1</name>\
<memory unit='MiB'>64</memory><os><type arch='x86_64' machine='pc'>hvm</type></os>
  <devices><disk type='file'><driver name='qemu' type='qcow2'/><source file='/srv/$1'/><target dev='vda'/></disk>
  <interface type='network'><source network='$2'/></interface><interface type='bridge'><source bridge='br-others'/>\
</interface></devices></domain>" > /tmp/xml; virsh define /tmp/xml; }
network theirs virbr7 192.168.77.1
network guests virbr8 192.168.78.1 # for lab
virsh net-update default add ip-dhcp-host "<host mac='52:54:00:aa:bb:01' name='db' ip='192.168.122.11'/>" --config
virsh net-start default
virsh net-start theirs
virsh net-start guests
domain webserver default
domain frederick theirs
# lab adopts a domain only if it has the expected disk or no disk.
virsh detach-disk frederick vda --config
domain 'molly old' theirs
domain 'Büro 2019' theirs
domain '$(reboot) "*' theirs
virsh snapshot-create-as 'molly old' before-upgrade
virsh start 'Büro 2019'
virsh managedsave 'Büro 2019'
virsh start webserver
virsh autostart webserver
rm /tmp/xml
sed -i 's/225.0.0.12/225.0.0.13/; s/virbr0/br-others/' /etc/fence_virt.conf
mkdir -p /etc/cluster
echo secret > /etc/cluster/fence_xvm.key
systemctl start fence_virtd`;

/** Prints all host state that lab could change, one item per line. */
const snapshotScript = `virsh() { command virsh -q -c qemu:///system "$@"; }
virsh list --all --name | grep . | while read -r name; do
  echo "domain $name $(virsh domstate "$name") $(virsh domid "$name") $({ virsh dumpxml "$name"; virsh dumpxml \
--inactive "$name"; virsh dominfo "$name" | grep -v 'CPU time'; virsh snapshot-list "$name"; } | sha256sum)"
done
sha256sum /srv/* /var/lib/libvirt/qemu/save/*
dpkg-query -W -f 'package \${Package} \${Version}\\n'
for name in $(virsh net-list --all --name); do \
echo "network $name $({ virsh net-dumpxml $name; virsh net-info $name; } | sha256sum)"; done
find /etc /root -xdev -type f -exec sha256sum {} +
find /etc /root -xdev -printf '%M %u %g %p %l\\n'
ip -o address | tr -s ' ' | cut -d' ' -f2-4
ip route | sed 's/ linkdown//'
echo "the office reaches $(nsenter --net=/run/netns/others timeout 9 bash -c 'read -r sshd < /dev/tcp/10.66.0.2/22; \
echo "$sshd"')"
grep . /sys/class/net/*/bridge/multicast_querier /proc/sys/net/ipv4/ip_forward
iptables-save | sed '/^#/d; s/ \\[.*//'
systemctl list-units --type=service --state=active,failed --no-legend --plain --no-pager | \
cut -d' ' -f1 | grep -v '^user' # every login creates user units
systemctl show -p MainPID fence_virtd`;

/** Runs a shell script on the host. */
export const onHost = (script: string): Promise<string> =>
  runScript({ file: sandboxFile, env: environment }, 'host', script);

export const snapshotKvmHost = async () => (await onHost(snapshotScript)).trim().split('\n').toSorted();

/** Returns helpers for a lab on the host. */
export function createRemoteLab(name: string) {
  const file = join(directory, `${name}.yaml`);
  let output = '';
  return {
    file,
    write: (...lines: readonly string[]) =>
      writeFileSync(file, [`name: ${name}`, 'host: qemu+ssh://root@kvm-host/system', ...lines, ''].join('\n')),
    lab: async (verb: string, ...args: readonly string[]): Promise<CliResult> => {
      const result = await run([verb, '--file', file, ...args], env);
      output += result.stdout + result.stderr;
      return result;
    },
    /** Everything that lab printed, its debug log, and its journal. */
    shown: () => {
      const state = getLabStateDirectory(name, environment);
      const journals = readdirSync(state).filter((path) => path.endsWith('.jsonl'));
      const logs = [debugLog, ...journals.map((path) => join(state, path))];
      return [output, ...logs.map((path) => readFileSync(path, 'latin1'))].join('\n');
    },
  };
}

/** Lets `ssh kvm-host` reach the sandbox's sshd. */
async function configureSsh(): Promise<void> {
  const key = join(directory, 'key');
  await execa('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
  const { stdout: userKey } = await execa('ssh-keygen', ['-y', '-f', key]);
  const hostKey = await onHost(`echo '${userKey}' > /root/.ssh/authorized_keys; cat /etc/ssh/ssh_host_ed25519_key.pub`);
  writeFileSync(join(directory, 'known_hosts'), `kvm-host ${hostKey}`);
  const config = join(directory, 'ssh_config');
  // The sandbox's systemd cannot manage a login from outside its cgroups, so PAM would wait up to two minutes.
  const sshd = '/usr/sbin/sshd -i -o UsePAM=no';
  const proxy = `${process.execPath} ${resolve('dist/lab.js')} sandbox ssh --file ${sandboxFile} -- ${sshd}`;
  writeFileSync(
    config,
    `IdentityFile ${key}\nUserKnownHostsFile ${join(directory, 'known_hosts')}\nProxyCommand ${proxy}\n`,
  );
  const ssh = `#!/bin/sh\nPATH=\${PATH#*:} exec ssh -F ${config} "$@"\n`;
  writeFileSync(join(directory, 'bin/ssh'), ssh, { mode: 0o755 });
}

export async function createHost(): Promise<void> {
  mkdirSync(join(directory, 'bin'), { recursive: true });
  // Without `lan`, the sandbox's routes would block the route to the office.
  writeFileSync(
    sandboxFile,
    'name: kvmhost\nhypervisor: kvm\nhost: sandbox\nguests: {unused: {}}\nnetwork: {lan: true}\n' + noCluster,
  );
  expectSuccess(await run(['sandbox', 'up', '--file', sandboxFile]));
  await onHost(populateHostScript);
  await configureSsh();
}

export const destroyHost = async () => expectSuccess(await run(['sandbox', 'destroy', '--yes', '--file', sandboxFile]));
