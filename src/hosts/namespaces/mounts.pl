#!/usr/bin/perl
# Helpers shared by gather-mounts.pl and boot.pl. They use system calls directly, because a shell script would spawn
# 60 processes per boot.
use strict;
use warnings;
require "./system-calls.pl";

my $AT_FDCWD = -100;

# Returns the devices that an instance may use, relative to /dev.
sub list_devices {
  return qw(null zero full random urandom tty net/tun kvm);
}

# Calls mount(2). OPTIONS and FLAGS are optional. places/sandbox/host/requirements.ts matches on the error message.
sub mount {
  my ($source, $target, $type, $options, $flags) = @_;
  system_call("mount", $source, $target, $type, $flags // 0, $options // 0) == 0
    or die "mount: $target: cannot mount $source: $!\n";
}

# Returns whether the process may "read" or "write" a file. Perl's file tests ignore ACLs and user namespaces.
sub can_access {
  my ($operation, $path) = @_;
  my ($R_OK, $W_OK) = (4, 2);
  return system_call("faccessat", $AT_FDCWD, $path, $operation eq "read" ? $R_OK : $W_OK) == 0;
}

# Creates a world-accessible copy of a device node. Returns false if the process lacks the privilege.
sub copy_device_node {
  my ($from, $to) = @_;
  my ($mode, $device_number) = (stat $from)[2, 6];
  return system_call("mknodat", $AT_FDCWD, $to, $mode, $device_number) == 0 && chmod(0666, $to);
}

# Root in the instance could have planted a symlink, which would resolve to a file on the machine until pivot_root(2).
sub remove_if_symlink {
  my ($path) = @_;
  return if !-l $path;
  unlink $path or die "rm: $path: $!\n";
}

# Creates a directory and its parents, replacing any symlinks along the way.
sub create_directory {
  my ($path) = @_;
  my ($parent) = $path =~ m{(.+)/}s;
  create_directory($parent) if defined $parent;
  remove_if_symlink($path);
  -d $path or mkdir $path or die "mkdir: $path: $!\n";
}

# Bind-mounts a file or directory at a relative path, creating the mount point.
sub bind_mount {
  my ($from, $to) = @_;
  my $MS_BIND = 0x1000;
  create_directory(-d $from ? $to : $to =~ s{/[^/]*\z}{}r);
  remove_if_symlink($to);
  -e $to or open my $file, ">>", $to or die "$to: $!\n";
  mount($from, $to, "none", undef, $MS_BIND);
}
