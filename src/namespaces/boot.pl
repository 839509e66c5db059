#!/usr/bin/perl
# Usage: boot.pl MARK HOSTNAME [FROM TO]…
# Assembles an instance's root filesystem and starts systemd in it (index.ts defines the terms). Runs in the
# instance's directory after gather-mounts.pl, with the same MARK, FROM, TO and INSIDE_BOX.
# For a container, MEMORY_KIB is its memory size, and WITH_ROOT is a command to run on the root directory before
# boot.
require "./mounts.pl";
require "./drop-session-state.pl";
my (undef, $name, @binds) = @ARGV;
my $isContainer = $ENV{INSIDE_BOX};

sub text_of { open my $file, "<", $_[0] or die "$_[0]: $!\n"; local $/; <$file> }
sub write_to { my $file; open($file, ">", $_[0]) && print($file $_[1]) && close($file) or die "$_[0]: $!\n" }
sub detach { syscall(number_of("umount2"), my $path = $_[0], 2) == 0 or die "umount $_[0]: $!\n" }

# Mounts a cgroup v1 controller if it is available and writable, so that the sandbox host can limit its containers
# (container/run-with-limits.sh). The controller is optional, so errors are only logged.
sub controller_v1 {
  my ($controller) = @_;
  my $path = "run/cgroups-v1/$controller";
  text_of("proc/self/cgroup") =~ /:$controller:/ or return;
  directory($path);
  if (eval { mount("cgroup", $path, "cgroup", $controller) }) {
    return if may("write", $path);
    detach($path);
  }
  print STDERR $@;
  rmdir $path or die "rmdir: $path: $!\n";
}

# Adds the hostname to /etc/hosts. libvirt resolves it whenever a domain starts, and would otherwise wait for DNS.
# The hosts of a multi-host lab are already listed.
sub add_own_name {
  return unless -e "/etc/hosts";
  my $hosts = text_of("/etc/hosts");
  return if $hosts =~ /^[^#\n]*[ \t]\Q$name\E(\s|$)/m;
  my ($file, $line) = (undef, ($hosts =~ /[^\n]\z/ ? "\n" : "") . "127.0.1.1\t$name\n");
  # A sandbox on a full disk must still start, so errors are only logged.
  open($file, ">>", "/etc/hosts") && print($file $line) && close($file) or warn "/etc/hosts: $!\n";
}

syscall(number_of("sethostname"), $name, length $name) == 0 or die "hostname $name: $!\n";
directory($_) for qw(root work);
# Layers are numbered, with higher numbers on top.
my $layers = join ":", reverse("machine/system", grep { -d } glob "machine/layers/? machine/layers/??");
# Use relative paths, because some characters are not allowed in mount options.
mount("overlay", "root", "overlay", "lowerdir=$layers,upperdir=changes,workdir=work,userxattr");
directory("root/$_") for qw(proc sys run tmp dev);
while (my (undef, $to) = splice @binds, 0, 2) { bind_to("machine/files$to", "root$to") }
# Run this before mounting /proc, whose links lead outside the root. Boot continues on error; `lab up` reports it.
system split(" ", $ENV{WITH_ROOT}), "root" if $isContainer && $ENV{WITH_ROOT};

chdir "root" or die "root: $!\n";
mount("proc", "proc", "proc");
# A read-only /sys stops systemd from starting udev, which containers do not need.
mount("sysfs", "sys", "sysfs", undef, $isContainer ? $readOnly : 0);
mount("cgroup2", "sys/fs/cgroup", "cgroup2");
# Limit each tmpfs to half of the memory, as in a VM.
my $size = $isContainer ? ",size=" . int($ENV{MEMORY_KIB} / 2) . "k" : "";
mount("tmpfs", "run", "tmpfs", "mode=755$size");
# systemd creates keyrings for each service, but Linux allows only 200 keys per user across all instances.
directory("run/systemd/system/service.d");
write_to("run/systemd/system/service.d/keyring.conf", "[Service]\nKeyringMode=inherit\n");
# A container needs a new ID for each boot, or journalctl(1) would treat all boots as one. A sandbox host cannot
# have one, because a user namespace may not mount proc(5) once a file in /proc has been mounted over.
if ($isContainer) {
  write_to("run/boot-id", text_of("proc/sys/kernel/random/uuid"));
  bind_to("run/boot-id", "proc/sys/kernel/random/boot_id");
} else {
  # Containers keep /tmp on disk instead, as VMs do.
  mount("tmpfs", "tmp", "tmpfs");
  controller_v1($_) for qw(memory pids);
}

mount("tmpfs", "dev", "tmpfs", "mode=755$size");
for my $device (grep { -e "../machine/dev/$_" } @devices) {
  bind_to("../machine/dev/$device", "dev/$device") unless $isContainer && $device eq "kvm";
}
directory($_) for qw(dev/pts dev/shm);
mount("devpts", "dev/pts", "devpts", "newinstance,ptmxmode=0666,mode=620,gid=5");
mount("tmpfs", "dev/shm", "tmpfs", "mode=1777$size");
symlink("pts/ptmx", "dev/ptmx") && symlink("/proc/self/fd", "dev/fd") or die "ln: $!\n";

# Pivot into this directory and detach the machine's filesystem. Do not run programs or load modules from here on,
# because they would come from the instance.
forget_login();
my $here = ".";
syscall(number_of("pivot_root"), $here, $here) == 0 or die "pivot_root: $!\n";
detach($here);
# An empty instance exits here, having shown that the machine can run a sandbox (sandbox/host/preflight.ts).
-e "usr" or print("ready\n"), exit;
add_own_name() unless $isContainer;
# In a VM, systemd marks all mounts as shared, so that later mounts propagate to services with private namespaces.
# In a container, it leaves that to the container manager.
mount("none", "/", "none", undef, $shared | $recursive) if $isContainer;
%ENV = (container => "lab", PATH => "/usr/sbin:/usr/bin:/sbin:/bin");
exec "$_/systemd/systemd", "--log-target=journal" for "/usr/lib", "/lib";
die "systemd: $!\n";
