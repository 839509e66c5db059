#!/usr/bin/perl
# Usage: adapt-image.pl ROOT LAYER MANIFEST UNITS [PATH OWNER CONDITION]…
# Turns ROOT, the unpacked root filesystem of a container image, into one that a guest can boot. Copies the files in
# the directory LAYER over it, and disables the systemd units that match the pattern UNITS.
# Each listed PATH in LAYER is optional. It is copied, and given to the user OWNER, only if the image has that user and
# the file CONDITION, but does not have PATH yet.
# Writes the file MANIFEST: the distribution on the first line, followed by the image's programs and units. The systemd
# manager is not in a bin directory, and is listed as `systemd(1)`.
use strict;
use warnings;

my ($root, $layer, $manifest_path, $units_pattern, @optional_files) = @ARGV;
my @unit_directories = map { "$_/systemd/system" } qw(/etc /usr/local/lib /usr/lib /lib);
umask 022;

# Returns up to 1 MiB, or "" if the path is not a regular file. Opening a named pipe would block.
sub read_text {
  my ($path) = @_;
  return "" if !-f $path;
  open my $file, "<", $path or die "$path: $!\n";
  defined read($file, my $text, 1024**2) or die "$path: $!\n";
  return $text;
}

# Returns nothing if the directory does not exist.
sub list_directory {
  my ($path) = @_;
  opendir my $directory, $path or return;
  return grep { !/^\.\.?$/ } readdir $directory;
}

sub remove_if_present {
  my ($path) = @_;
  return if !lstat $path;
  unlink $path or die "$path: $!\n";
}

sub create_parent_directories {
  my ($path) = @_;
  my $parent = "";
  for my $component ($path =~ m{(/[^/]+)(?=/)}g) {
    $parent .= $component;
    -d $parent or mkdir $parent or die "$parent in the image is not a directory\n";
  }
}

sub list_manifest_lines {
  my @lines = join " ", read_text("/etc/os-release") =~ /^ID(?:_LIKE)?=["']?([\w .-]*)/mg;
  for my $directory (map { ("$_/bin", "$_/sbin") } "", "/usr", "/usr/local") {
    push @lines, grep { /^[\w.+-]+\z/ && -f "$directory/$_" && -x _ } list_directory($directory);
  }
  push @lines, "systemd(1)" if grep { -f && -x } "/lib/systemd/systemd", "/usr/lib/systemd/systemd";
  for my $directory (@unit_directories) {
    push @lines, grep { /^[\w.-]+\.service\z/ && -f "$directory/$_" } list_directory($directory);
  }
  return @lines;
}

sub disable_units {
  for my $directory (@unit_directories) {
    for my $links (map { "$directory/$_" } grep { /\.(wants|requires)\z/ } list_directory($directory)) {
      remove_if_present("$links/$_") for grep { /^($units_pattern)\z/ } list_directory($links);
    }
  }
}

# Read the layer and open the manifest now, because they are out of reach after the chroot.
my @paths = split /\0/, `find '$layer' -type f -printf '/%P\\0'`;
$? == 0 or die "find failed in $layer\n";
my %text = map { $_ => read_text("$layer$_") } @paths;
my %mode = map { $_ => (stat "$layer$_")[2] & 07777 } @paths;
open my $manifest, ">", $manifest_path or die "$manifest_path: $!\n";

# After the chroot, symlinks cannot escape the image. Do not run programs or load modules from here on, because they
# would come from the image.
@INC = ();
chroot($root) && chdir("/") or die "chroot $root: $!\n";

print {$manifest} "$_\n" for list_manifest_lines();
close $manifest or die "$manifest_path: $!\n";

disable_units();
# These files are specific to each guest. Some are symlinks whose targets exist only at runtime.
remove_if_present($_) for qw(/etc/machine-id /etc/hostname /etc/hosts /etc/resolv.conf);
remove_if_present("/etc/ssh/$_") for grep { /^ssh_host_.*_key/ } list_directory("/etc/ssh");

# Both hashes hold [UID, GID].
my %ids_by_user = map { /^([^:]+):[^:]*:(\d+):(\d+):/ ? ($1 => [$2, $3]) : () } split /\n/, read_text("/etc/passwd");
my %owner;
while (my ($path, $user, $condition) = splice @optional_files, 0, 3) {
  $owner{$path} = $ids_by_user{$user};
  delete $text{$path} if !$owner{$path} || !-e $condition || -e $path;
}
for my $path (sort keys %text) {
  create_parent_directories($path);
  remove_if_present($path);
  open my $file, ">", $path or die "$path: $!\n";
  chmod($mode{$path}, $file) && print({$file} $text{$path}) && close($file) or die "$path: $!\n";
  next if !$owner{$path};
  chown @{ $owner{$path} }, $path or die "$path: $!\n";
}

# LAYER has installed lab's own sshd.service. Debian names its unit ssh.service, so make that an alias for lab's.
remove_if_present("/etc/systemd/system/ssh.service");
symlink "sshd.service", "/etc/systemd/system/ssh.service" or die "ssh.service: $!\n";
