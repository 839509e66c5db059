#!/usr/bin/perl
# Usage: boot.pl MARKER HOSTNAME [FROM TO]…
# The second stage of booting an instance, after gather-mounts.pl: assembles its root filesystem and starts systemd.
# If that filesystem is empty, as in lab's preflight check, it prints `ready` instead.
#   MARKER    unused, except that lab finds the process by this argument
#   FROM TO   the same bind mounts as for gather-mounts.pl, which has already put each FROM at machine/files/TO
# Runs in the instance's directory. A container also has these variables:
#   IS_CONTAINER    always set
#   MEMORY_KIB      its memory size
#   PRE_BOOT_HOOK   optional: a command that receives the root directory as its last argument
#
# An "instance" is either a sandbox host, which runs on the user's computer, or a container, which runs on a sandbox
# host. Both boot the same way. The "machine" is whichever system the instance runs on. An instance's directory holds:
#   host/root   the base image: its read-only root filesystem
#   layers/N    further read-only layers
#   changes     its writable layer
#   machine/    the staging area, which gather-mounts.pl fills from the machine for boot.pl: `system` (the base image),
#               `layers`, `dev` and `files`
use strict;
use warnings;
require "./mounts.pl";
require "./drop-session-state.pl";

my ($MS_RDONLY, $MS_REC, $MS_SHARED, $MNT_DETACH) = (1, 0x4000, 1 << 20, 2);
my (undef, $hostname, @bind_mounts) = @ARGV;
my $is_container = $ENV{IS_CONTAINER};

sub read_file {
  my ($path) = @_;
  open my $file, "<", $path or die "$path: $!\n";
  local $/;
  return scalar <$file>;
}

sub write_file {
  my ($path, $text) = @_;
  open my $file, ">", $path or die "$path: $!\n";
  print {$file} $text;
  close $file or die "$path: $!\n";
}

sub unmount_lazily {
  my ($path) = @_;
  system_call("umount2", $path, $MNT_DETACH) == 0 or die "umount $path: $!\n";
}

# Mounts a cgroup v1 controller if it is available and writable, so that the sandbox host can limit its containers
# (container/run-with-limits.sh). The controller is optional, so errors are only logged.
sub mount_v1_controller {
  my ($controller) = @_;
  my $path = "run/cgroups-v1/$controller";
  return if read_file("proc/self/cgroup") !~ /:$controller:/;
  create_directory($path);
  if (eval { mount("cgroup", $path, "cgroup", $controller) }) {
    return if can_access("write", $path);
    unmount_lazily($path);
  }
  print STDERR $@;
  rmdir $path or die "rmdir: $path: $!\n";
}

# libvirt resolves the hostname whenever a domain starts, and would otherwise wait for DNS. The hosts of a multi-host
# lab are already listed.
sub add_hostname_to_etc_hosts {
  return if !-e "/etc/hosts";
  my $hosts = read_file("/etc/hosts");
  return if $hosts =~ /^[^#\n]*[ \t]\Q$hostname\E(\s|$)/m;
  my $line = ($hosts =~ /[^\n]\z/ ? "\n" : "") . "127.0.1.1\t$hostname\n";
  # A sandbox on a full disk must still start, so errors are only logged.
  my $file;
  open($file, ">>", "/etc/hosts") && print({$file} $line) && close($file) or warn "/etc/hosts: $!\n";
}

system_call("sethostname", $hostname, length $hostname) == 0 or die "hostname $hostname: $!\n";

# Mount the root filesystem. Layers are numbered, with higher numbers on top. The paths are relative, because some
# characters are not allowed in mount options.
create_directory($_) for qw(root work);
my $layers = join ":", reverse("machine/system", grep { -d } glob "machine/layers/? machine/layers/??");
mount("overlay", "root", "overlay", "lowerdir=$layers,upperdir=changes,workdir=work,userxattr");
create_directory("root/$_") for qw(proc sys run tmp dev);
while (my (undef, $to) = splice @bind_mounts, 0, 2) {
  bind_mount("machine/files$to", "root$to");
}
# Run the hook before mounting /proc, whose links lead outside the root. Boot continues on error; `lab up` reports it.
system split(" ", $ENV{PRE_BOOT_HOOK}), "root" if $is_container && $ENV{PRE_BOOT_HOOK};

chdir "root" or die "root: $!\n";
mount("proc", "proc", "proc");
# A read-only /sys stops systemd from starting udev, which containers do not need.
mount("sysfs", "sys", "sysfs", undef, $is_container ? $MS_RDONLY : 0);
mount("cgroup2", "sys/fs/cgroup", "cgroup2");
# Limit each tmpfs to half of the memory, as in a VM.
my $size_option = $is_container ? ",size=" . int($ENV{MEMORY_KIB} / 2) . "k" : "";
mount("tmpfs", "run", "tmpfs", "mode=755$size_option");
# systemd creates keyrings for each service, but Linux allows only 200 keys per user across all instances.
create_directory("run/systemd/system/service.d");
write_file("run/systemd/system/service.d/keyring.conf", "[Service]\nKeyringMode=inherit\n");
# A container needs a new ID for each boot, or journalctl(1) would treat all boots as one. A sandbox host cannot
# have one, because a user namespace may not mount proc(5) once a file in /proc has been mounted over.
if ($is_container) {
  write_file("run/boot-id", read_file("proc/sys/kernel/random/uuid"));
  bind_mount("run/boot-id", "proc/sys/kernel/random/boot_id");
} else {
  # Containers keep /tmp on disk instead, as VMs do.
  mount("tmpfs", "tmp", "tmpfs");
  mount_v1_controller($_) for qw(memory pids);
}

mount("tmpfs", "dev", "tmpfs", "mode=755$size_option");
for my $device (grep { -e "../machine/dev/$_" } list_devices()) {
  next if $is_container && $device eq "kvm";
  bind_mount("../machine/dev/$device", "dev/$device");
}
create_directory($_) for qw(dev/pts dev/shm);
mount("devpts", "dev/pts", "devpts", "newinstance,ptmxmode=0666,mode=620,gid=5");
mount("tmpfs", "dev/shm", "tmpfs", "mode=1777$size_option");
symlink("pts/ptmx", "dev/ptmx") && symlink("/proc/self/fd", "dev/fd") or die "ln: $!\n";

# Close the user's open files and keyring, pivot into this directory, and detach the machine's filesystem. Do not run
# programs or load modules from here on, because they would come from the instance.
drop_session_state();
system_call("pivot_root", ".", ".") == 0 or die "pivot_root: $!\n";
unmount_lazily(".");
# An empty instance exits here, having shown that the machine can run a sandbox (places/sandbox/host/preflight.ts).
if (!-e "usr") {
  print "ready\n";
  exit;
}
add_hostname_to_etc_hosts() if !$is_container;
# In a VM, systemd marks all mounts as shared, so that later mounts propagate to services with private namespaces.
# In a container, it leaves that to the container manager.
mount("none", "/", "none", undef, $MS_SHARED | $MS_REC) if $is_container;

%ENV = (container => "lab", PATH => "/usr/sbin:/usr/bin:/sbin:/bin");
my $systemd = -e "/usr/lib/systemd/systemd" ? "/usr/lib/systemd/systemd" : "/lib/systemd/systemd";
exec $systemd, "--log-target=journal" or die "systemd: $!\n";
