import { quote, quoteWord } from '../../../hosts/quote.ts';
import type { Guest, Lab } from '../../../lab/lab.ts';
import { joinScript } from '../../../lab/paths.ts';
import type { Argv } from '../../../model/host.ts';
import { boot, gather, newFiles } from '../../../steps/boot-in-namespaces.ts';
import { imageMark } from '../../../steps/installed-image.ts';
import { libvirtOfKvm as libvirt } from '../libvirt/connection.ts';

/*
 * libvirt has a domain for each container, so that fence_virtd, virsh and lab can treat it like a virtual machine. The QEMU of the domain runs no
 * system: its processor only halts. systemd runs the container itself. libvirt's hook starts the container when the domain starts, and stops it
 * when the domain stops.
 */

/** The systems of the guests on the host, one directory for each Debian release. */
export const systems = '/var/lib/cluster-lab-systems';

/** The unit of systemd that runs a container. */
export const unitOf = (name: string) => `container@${name}.service`;

/** The namespaces that a container has for itself, as options of unshare(1) and nsenter(1). */
export const namespaces = ['--mount', '--uts', '--ipc', '--net', '--pid', '--cgroup'];

/** The directory beside the images with the files that all guests share. The name of a guest cannot contain @. */
export const sharedFiles = '@shared';

const directory = '/usr/lib/cluster-lab';
/** The hook saves the XML of each running domain here, for the scripts below. */
const running = '/run/cluster-lab';

/** The directory in which lab writes the files of a guest. It is beside those that the guest writes itself. */
export const filesOf = ({ disk }: Pick<Guest, 'disk'>): string => disk.replace(/\.img$/, '/files');

/**
 * The command that starts a container, which then joins its cluster while it boots. After a fencing, libvirt starts the container without this
 * command, so it stays out of the cluster until somebody has looked at it.
 */
export const start = (name: string): Argv => [
  'sh',
  '-c',
  `mkdir -p ${running} && : > "${running}/$0.joins" && ${quote(libvirt.virsh('start'))} "$0"`,
  name,
];

/** A program for the virtual processor: each byte is the instruction HLT. */
export const firmware = { path: `${directory}/halt.rom`, mode: 0o644, bytes: Buffer.alloc(65_536, 0xf4) };

/** libvirt runs this program when a domain starts or ends (libvirt.org/hooks.html). $1 is the domain, $2 what happens. stdin has its XML. */
const hook = `#!/bin/sh
case $2 in
  started) mkdir -p ${running} && cat > "${running}/$1.xml" && systemctl restart "container@$1" ;;
  stopped) systemctl stop "container@$1" ;;
esac
`;

/**
 * When a container reboots, its systemd ends with SIGHUP (reboot(2)), and this unit starts it again. When it shuts down, its systemd ends with
 * SIGINT, and the unit powers the domain off. systemd-run does this later, because the hook stops this unit and waits for it.
 */
const unit = `[Unit]
Description=The guest %i
StartLimitIntervalSec=0

[Service]
Type=exec
Delegate=yes
ExecStart=unshare ${namespaces.join(' ')} --fork --kill-child sh ${directory}/boot %i
ExecStartPost=sh ${directory}/connect %i
ExecStopPost=sh -c '[ "$EXIT_STATUS" != INT ] || systemd-run --quiet --collect virsh -c qemu:///system destroy %i'
StandardOutput=append:/var/log/libvirt/qemu/guest-%i.log
StandardError=inherit
KillSignal=SIGKILL
RestartForceExitStatus=SIGHUP
`;

/**
 * Copies the new files of lab to their places in the container, before its systemd starts. After the first time, cp keeps each replaced file as
 * NAME.before-lab, because somebody may have edited it. If lab started the container, and the container is a node, it then joins its cluster.
 */
const apply = `#!/bin/sh
if [ -e /var/lib/cluster-lab ]; then backup=--suffix=.before-lab; else boot=first; fi
cd /${newFiles}/files && find . -type f | while read -r file; do
  [ -e "/$file" ] && cmp -s "$file" "/$file" && continue
  [ -d "/\${file%/*}" ] || mkdir -p "/\${file%/*}"
  cp -a $backup --remove-destination "$file" "/$file"
done
mkdir -p /var/lib/cluster-lab && touch /var/lib/cluster-lab
[ ! -e /${newFiles}/joins ] || [ ! -e ${joinScript} ] || sh ${joinScript} "$boot"
rm -rf /${newFiles}
`;

/**
 * Boots a container. lab writes the files of a guest into the directory `files`. The script hands over those that are newer than the container's
 * last ones. The program `apply` copies them later, inside of the container, because links there could lead to files of the host.
 * @param shared the path of the shared directory in the guests. Undefined if there is none
 */
const bootContainer = (shared?: string) => `set -e
disk=$(sed -n "s/.*<source file='\\([^']*\\)'.*/\\1/p" "${running}/$1.xml" | head -n 1)
home=\${disk%.img}
mkdir -p "$home/changes"
cd "$home"
rm -rf changes/${newFiles}
if [ ! -e host ]; then
  # This file has a line "debian RELEASE DIGEST". debugfs prints its version on stderr, and ends with 0 also after an error.
  output=$(debugfs -R 'cat ${imageMark}' "$disk" 2>&1)
  release=$(echo "$output" | sed -n 's/^debian \\([^ ]*\\).*/\\1/p')
  [ -n "$release" ] || { echo "$output" >&2; exit 1; }
  ln -s "${systems}/$release" host
fi
[ ! -e changes/var/lib/cluster-lab ] || newer='-newer ../changes/var/lib/cluster-lab'
mkdir -p changes/${newFiles}/files
(cd files && find . -type f $newer -exec cp -a --parents -t "../changes/${newFiles}/files" {} +)
cp ${directory}/apply changes/${newFiles}
[ ! -e "${running}/$1.joins" ] || mv "${running}/$1.joins" changes/${newFiles}/joins
${shared === undefined ? 'set -- "$1"' : `mkdir -p "../${sharedFiles}/changes"\nset -- "$1" "$PWD/../${sharedFiles}/changes" ${quoteWord(shared)}`}
name=$1
shift
inside_box=yes exec ${quote(['sh', '-c', gather])} "$home/" "$@" -- ${quote(['sh', '-c', boot])} "$home/" "$name" "$@"
`;

/**
 * Connects the container with the bridges of its domain, as soon as unshare(1) has made its network namespace. QEMU keeps the tap device that
 * libvirt made, vnet0, so the script renames it to qvnet0. The network card of the container gets the name vnet0, because libvirt names it in
 * its answers. After a reboot of the container, the tap device has its new name already.
 *
 * The host repeats its ARP requests after 0.1 s instead of 1 s (arp(7)), because lab tries to log in before the container has its address.
 */
const connect = `until [ "$(readlink "/proc/$MAINPID/ns/net")" != "$(readlink /proc/self/ns/net)" ]; do sleep 0.01; done
n=0
sed -n "/<interface /,/<.interface>/{
  s/.*<mac address='\\(.*\\)'.*/\\1/p
  s/.*<source .*bridge='\\([^']*\\)'.*/\\1/p
  s/.*<target dev='\\(.*\\)'.*/\\1/p
}" "${running}/$1.xml" | while read -r mac && read -r bridge && read -r card; do
  if [ -e "/sys/class/net/$card/tun_flags" ]; then
    ip link set "$card" down nomaster && ip link set "$card" name "q$card" || exit
  fi
  ip link add "$card" type veth peer name "eth$n" address "$mac" netns "$MAINPID" && ip link set "$card" master "$bridge" up || exit
  echo 100 > "/proc/sys/net/ipv4/neigh/$bridge/retrans_time_ms"
  n=$((n + 1))
done
`;

/** The files that lab installs on a host for containers. */
export const programsFor = ({ sharedDirectory }: Lab) =>
  [
    { path: '/etc/libvirt/hooks/qemu', mode: 0o755, text: hook },
    { path: '/etc/systemd/system/container@.service', mode: 0o644, text: unit },
    { path: `${directory}/boot`, mode: 0o644, text: bootContainer(sharedDirectory) },
    { path: `${directory}/connect`, mode: 0o644, text: connect },
    { path: `${directory}/apply`, mode: 0o755, text: apply },
  ].map(({ path, mode, text }) => ({ path, mode, bytes: Buffer.from(text) }));
