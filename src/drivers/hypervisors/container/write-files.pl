#!/usr/bin/perl
# Usage: write-files.pl ROOTFS CHANGES WORK DIRECTORY [PATH]…
# Copies the files in DIRECTORY into a stopped container and removes each PATH from it. The container consists of
# CHANGES overlaid on ROOTFS. WORK is the overlay's work directory, created next to CHANGES. Must run in a private
# mount namespace.
use strict;
use warnings;
require "../../../hosts/namespaces/system-calls.pl";

my ($rootfs, $changes, $work, $directory, @paths_to_remove) = @ARGV;
umask 022;

sub create_parent_directories {
  my ($path) = @_;
  my $parent = "";
  for my $component ($path =~ m{(/[^/]+)(?=/)}g) {
    $parent .= $component;
    -d $parent or mkdir $parent or die "$parent: $!\n";
  }
}

# Replaces a file atomically, so that a killed run does not leave it half written.
sub replace_file {
  my ($path, $mode, $bytes) = @_;
  my $temporary = "$path.lab-new";
  unlink $temporary;
  open my $file, ">", $temporary or die "$path: $!\n";
  chmod($mode, $file) && print({$file} $bytes) && close($file) && rename($temporary, $path) or die "$path: $!\n";
}

# Read the new files into memory, because DIRECTORY is out of reach after the chroot.
chdir $directory or die "$directory: $!\n";
my @paths = split /\0/, `find . -type f -printf '/%P\\0'`;
$? == 0 or die "find failed in $directory\n";
my (%bytes, %mode);
for my $path (@paths) {
  local $/;
  open my $file, "<", ".$path" or die "$directory$path: $!\n";
  $bytes{$path} = <$file>;
  $mode{$path} = (stat $file)[2] & 07777;
}

system("rm", "-rf", $work) == 0 && system("mkdir", "-p", $changes, $work) == 0 or exit 1;
# Use relative paths, because some characters are not allowed in mount options. Without `volatile`, unmounting would
# wait for the machine to flush all its files to disk.
chdir $changes or die "$changes: $!\n";
my $work_name = $work =~ s{.*/}{}r;
my $options = "lowerdir=$rootfs,upperdir=.,workdir=../$work_name,userxattr,volatile";
system_call("mount", "overlay", $changes, "overlay", 0, $options) == 0 or die "mount $changes: $!\n";
# From here on, symlinks cannot reach the host's files. Do not run any programs: they would come from the container.
chroot($changes) && chdir("/") or die "chroot $changes: $!\n";

for my $path (@paths_to_remove) {
  unlink $path or die "$path: $!\n";
}
for my $path (@paths) {
  create_parent_directories($path);
  replace_file($path, $mode{$path}, $bytes{$path});
}
