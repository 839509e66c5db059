#!/usr/bin/perl
# Usage: read-files.pl ROOTFS CHANGES [OPERATION PATH]…
# Reads files as a container sees them, with the CHANGES directory (which may be empty) overlaid on ROOTFS. Must run
# in a private mount namespace. Prints "INDEX RESULT" for each PATH that exists, counting from 0. files.ts parses the
# output. OPERATION selects the result:
#   stat     the mode, size, modification time and block count
#   names    a directory's entries, joined with / and hex-encoded
#   bytes    a file's contents, hex-encoded
#   digest   the output of sha256sum(1)
use strict;
use warnings;
require "../../../hosts/namespaces/system-calls.pl";

my ($MS_RDONLY, $RESOLVE_IN_ROOT) = (1, 0x10);
# One byte more than lab's 8 MiB file size limit.
my $MAX_BYTES = 8 * 1024**2 + 1;
my ($rootfs, $changes, @requests) = @ARGV;
# sha256sum(1) writes to the same stdout, so do not buffer.
$| = 1;

# In a dry run, the root filesystem may not exist yet.
exit if !-d $rootfs;
my $merged = $rootfs;
# Let the kernel merge the layers, because only it knows all the rules for deleted files and directories.
if (-d $changes) {
  chdir $changes or die "$changes: $!\n";
  system_call("mount", "overlay", $changes, "overlay", $MS_RDONLY, "lowerdir=.:$rootfs,userxattr") == 0
    or die "mount $changes: $!\n";
  $merged = $changes;
}
open my $root, "<", $merged or die "$merged: $!\n";

# Returns a usable path for a file in the container, or nothing if it does not exist. RESOLVE_IN_ROOT stops symlinks
# from escaping the container (openat2(2)).
sub resolve_in_container {
  my ($path, $flags) = @_;
  my $open_how = pack "Q3", linux_constant("O_PATH") | $flags, 0, $RESOLVE_IN_ROOT;
  while (1) {
    my $descriptor = system_call("openat2", fileno $root, $path, $open_how, length $open_how);
    return "/proc/self/fd/$descriptor" if $descriptor >= 0;
    return if $!{ENOENT} || $!{ENOTDIR} || $!{ELOOP};
    die "$path: $!\n" if !$!{EAGAIN};
  }
}

sub print_digest {
  my ($bytes) = @_;
  open my $sha256sum, "|-", "sha256sum" or die "sha256sum failed: $!\n";
  print {$sha256sum} $bytes;
  close $sha256sum or die "sha256sum failed: $!\n";
}

for (my $index = 0; my ($operation, $path) = splice @requests, 0, 2; $index++) {
  my $resolved = resolve_in_container($path, $operation eq "stat" ? linux_constant("O_NOFOLLOW") : 0) or next;
  if ($operation eq "stat") {
    my ($mode, $size, $modified, $blocks) = (stat $resolved)[2, 7, 9, 12];
    print "$index $mode $size $modified $blocks\n";
  } elsif ($operation eq "names") {
    next if !-d $resolved;
    opendir my $directory, $resolved or die "$path: $!\n";
    print "$index ", unpack("H*", join "/", grep { !/^\.\.?$/ } readdir $directory), "\n";
  } else {
    # Only read regular files. Opening a named pipe would block.
    next if !-f $resolved;
    open my $file, "<", $resolved or die "$path: $!\n";
    defined read($file, my $bytes, $MAX_BYTES) or die "$path: $!\n";
    print "$index ";
    if ($operation eq "bytes") {
      print unpack("H*", $bytes), "\n";
    } else {
      print_digest($bytes);
    }
  }
}
