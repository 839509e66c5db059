#!/usr/bin/perl
# Helpers shared by gather-mounts.pl and boot.pl. They use system calls directly, as sh would spawn 60 processes per boot.
require "./system-calls.pl";

# The devices available to an instance, relative to /dev.
my @devices = qw(null zero full random urandom tty net/tun kvm);

# mount(2) flags.
my ($readOnly, $bind, $recursive, $shared) = (1, 0x1000, 0x4000, 1 << 20);
# AT_FDCWD (openat(2)).
my $fromHere = -100;

# sandbox/host/requirements.ts matches on the error message.
sub mount {
  my ($source, $target, $type, $options, $flags) = @_;
  syscall(number_of("mount"), $source, $target, $type, $flags // 0, $options // 0) == 0
    or die "mount: $target: cannot mount $source: $!\n";
}

# Returns whether the process may read or write a file. Perl's file tests ignore ACLs and user namespaces.
sub may {
  my ($what, $path) = @_;
  syscall(number_of("faccessat"), $fromHere, $path, $what eq "read" ? 4 : 2) == 0;
}

# Creates a directory and its parents, replacing any symlinks along the way. Root in the instance could have planted
# them, and before pivot_root(2) they would resolve to files on the machine.
sub directory {
  my ($path) = @_;
  directory($1) if $path =~ m{(.+)/}s;
  !-l $path or unlink $path or die "rm: $path: $!\n";
  -d $path or mkdir $path or die "mkdir: $path: $!\n";
}

# Bind-mounts a file or directory at a relative path, creating the mount point.
sub bind_to {
  my ($from, $to) = @_;
  directory(-d $from ? $to : $to =~ s{/[^/]*\z}{}r);
  !-l $to or unlink $to or die "rm: $to: $!\n";
  -e $to or open my $file, ">>", $to or die "$to: $!\n";
  mount($from, $to, "none", undef, $bind);
}
