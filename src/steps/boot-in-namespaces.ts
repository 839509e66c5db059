import type { Argv } from '../model/host.ts';

/*
 * Boots a system from a directory, in namespaces of its own (namespaces(7)). lab starts boxes in this way, and containers inside of a box. Below, a
 * box is either of them, and the machine is where it starts. The directory of a box contains:
 * - host/root: the system, which many boxes share and none can change
 * - layers: links to more files of this kind
 * - changes: the box's own files
 */

/**
 * If this directory exists in the new system, its program `apply` runs before systemd, and copies files to their places. It runs inside of the box,
 * because links there could lead to files of the machine.
 */
export const newFiles = '.cluster-lab';

/** Binds the file or directory $1 to the path $2, and makes this path. */
const bind = `bind() {
  if [ -d "$1" ]; then mkdir -p "$2"; else { [ -d "\${2%/*}" ] || mkdir -p "\${2%/*}"; } && : >> "$2"; fi
  mount --bind "$1" "$2"
}`;

const devices = 'null zero full random urandom tty net/tun kvm';

/**
 * Mounts what the box needs of the machine below the directory `machine`: the system, devices, and single files. The arguments before `--` are
 * pairs: a path on the machine, and its path in the box. Then runs the arguments after `--`.
 *
 * For root, this script runs with root's own id, because the ids of a box can open neither root's directories nor some devices. Root makes new
 * devices that everybody may open. An ordinary user cannot use mknod(1), so the box gets the devices of the machine. A container
 * (`inside_box` is set) gets the devices of its box, except /dev/kvm. The script drops the error of mknod, because `bind` then takes its place.
 */
export const gather = `set -e
${bind}
mkdir -p machine
mount -t tmpfs -o mode=755 tmpfs machine
bind host/root machine/system
for layer in layers/*; do
  [ ! -d "$layer" ] || bind "$layer" "machine/$layer"
done
if [ -n "$inside_box" ]; then ln -s /dev machine/dev; else mkdir -p machine/dev/net; fi
for device in ${devices}; do
  [ -r "/dev/$device" ] && [ -z "$inside_box" ] || continue
  mknod -m 666 "machine/dev/$device" c $(stat -c '0x%t 0x%T' "/dev/$device") 2> /dev/null ||
    bind "/dev/$device" "machine/dev/$device"
done
while [ "$1" != -- ]; do
  bind "$1" "machine/files$2"
  shift 2
done
shift
exec "$@"`;

/**
 * Lines for perl(1) that take the user's login from a process before it enters a box. They close all files above stderr (close(2)), and start
 * an empty session keyring (keyctl(2)), because root in the box could use open files and Kerberos tickets. If the user has too many keyrings
 * (EDQUOT, 122), the old one would stay, so perl stops.
 */
const forgetLogin = `opendir my $files, "/proc/self/fd";
syscall 3, $_ + 0 for grep { $_ > 2 } readdir $files;
syscall(250, 1, 0) < 0 && $! == 122 and die "no keyring: $!\\n";`;

/**
 * A Perl program that replaces the environment by its arguments NAME=VALUE, and runs the following ones. Unlike `env -i`, it looks for the
 * program in the old PATH, because the new one is that of the box.
 */
const withOnly = `my @directories = split /:/, $ENV{PATH};
%ENV = ();
$ENV{$1} = $2, shift while $ARGV[0] =~ /^(\\w+)=(.*)/s;
my ($program) = grep { -f && -x } map { "$_/$ARGV[0]" } @directories or die "$ARGV[0]: not found\\n";
exec $program @ARGV or die "$program: $!\\n"`;

/**
 * Runs a program of the machine without the user's variables, open files and keys. They must be gone before the program enters a box,
 * because root in the box may have replaced each program there, also env(1).
 * @param variables the whole new environment: `HOME=/root`
 */
export const withoutLogin = (variables: readonly string[], argv: Argv): Argv => [
  'perl',
  '-e',
  `${forgetLogin}\n${withOnly}`,
  ...variables,
  ...argv,
];

/**
 * Makes the current directory the root directory (pivot_root(2)), detaches the files of the machine (umount2(2)), and starts systemd. One
 * process does all this, because any other program would belong to the box and still see the files of the machine. perl(1) is there, because
 * mmdebstrap(1) needs it.
 */
const leaveMachine = `${forgetLogin}
my ($here, $pivotRoot, $umount, $detach) = (".", 155, 166, 2);
syscall($pivotRoot, $here, $here) == 0 && syscall($umount, $here, $detach) == 0 or die "pivot_root: $!\\n";
# An empty box ends here. It shows that the machine can start boxes (machine.ts).
-e "lib" or print("ready\\n"), exit;
%ENV = (container => "lab", PATH => "/usr/sbin:/usr/bin:/sbin:/bin");
system "/${newFiles}/apply" if -e "${newFiles}";
exec "/lib/systemd/systemd", "--log-target=journal" or die "systemd: $!\\n"`;

/**
 * Makes the root directory of the box, and starts its systemd there. The overlay has relative paths, because the options of mount(8) cannot
 * contain all characters of a path. $0 is the directory of the box, $1 the name of the host. The other arguments are the pairs for `gather`.
 *
 * Root in the box may have replaced directories by links. Before pivot_root, such a link leads to a file of the machine. So `directory` replaces
 * links by real directories.
 */
export const boot = `set -e
${bind}
directory() {
  case $1 in */*) directory "\${1%/*}" ;; esac
  [ ! -L "$1" ] || rm "$1"
  [ -d "$1" ] || mkdir "$1"
}
hostname "$1"
shift
mkdir -p root work
layers=machine/system
for layer in machine/layers/*; do
  [ ! -d "$layer" ] || layers=$layer:$layers
done
mount -t overlay -o "lowerdir=$layers,upperdir=changes,workdir=work,userxattr" overlay root
for path in proc sys run tmp dev; do directory "root/$path"; done
while [ $# -gt 0 ]; do
  directory "root\${2%/*}"
  [ ! -L "root$2" ] || rm "root$2"
  bind "machine/files$2" "root$2"
  shift 2
done
# Without -P, sh would use the absolute path, which root may have closed.
cd -P root
mount -t proc proc proc
# If /sys is read-only, systemd starts no udev, which has no work in a container.
mount -t sysfs \${inside_box:+-r} sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs run
# systemd makes keyrings for each service. Linux allows a user only 200 keys, and all boxes and containers of a user share these.
mkdir -p run/systemd/system/service.d
printf '[Service]\\nKeyringMode=inherit\\n' > run/systemd/system/service.d/keyring.conf
# A container needs its own id for each boot. Otherwise journalctl(1) would take all boots for one. A box goes without it, because Linux allows no
# user namespace to mount proc(5) if a file in /proc is covered.
if [ -n "$inside_box" ]; then
  cp proc/sys/kernel/random/uuid run/boot-id
  mount --bind run/boot-id proc/sys/kernel/random/boot_id
fi
mount -t tmpfs tmpfs tmp
mount -t tmpfs -o mode=755 tmpfs dev
for device in ${devices}; do
  [ $device != kvm ] || [ -z "$inside_box" ] || continue
  [ ! -e "../machine/dev/$device" ] || bind "../machine/dev/$device" "dev/$device"
done
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=0666,mode=620,gid=5 devpts dev/pts
mount -t tmpfs tmpfs dev/shm
ln -s pts/ptmx dev/ptmx
ln -s /proc/self/fd dev/fd
# Programs of the box can read in /proc/1/environ with which variables perl started.
exec env -i "$(command -v perl)" -e '${leaveMachine}'`;
