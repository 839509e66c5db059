#!/usr/bin/perl
# Usage: check-space.pl SNAPSHOT DISKS NAME…
# Fails if there is not enough space to copy the named disks from the SNAPSHOT directory to the DISKS directory. The
# disks are sparse files, so a restore only needs space where the saved disk has data and the current disk has a hole.
use strict;
use warnings;

# Whence values for lseek(2).
my ($SEEK_DATA, $SEEK_HOLE) = (3, 4);
my ($snapshot, $disks, @names) = @ARGV;

# Returns how many bytes between two offsets are holes in a file. Anything beyond its end counts as a hole.
sub count_hole_bytes {
  my ($file, $offset, $end) = @_;
  my $bytes = 0;
  while ($offset < $end) {
    my $data_start = sysseek($file, $offset, $SEEK_DATA) // $end;
    return $bytes + $end - $offset if $data_start >= $end;
    $bytes += $data_start - $offset;
    $offset = sysseek $file, $data_start, $SEEK_HOLE;
  }
  return $bytes;
}

sub count_needed_bytes {
  my ($name) = @_;
  open my $saved, "<", "$snapshot/$name" or die "$snapshot/$name: $!\n";
  my $has_current = open my $current, "<", "$disks/$name";
  my ($bytes, $end) = (0, 0);
  while (defined(my $start = sysseek $saved, $end, $SEEK_DATA)) {
    $end = sysseek $saved, $start, $SEEK_HOLE;
    $bytes += $has_current ? count_hole_bytes($current, $start, $end) : $end - $start;
  }
  return $bytes;
}

my $needed = 0;
$needed += count_needed_bytes($_) for @names;
open my $df, "-|", "df", "-P", "-B1", $disks or die "df: $!\n";
my ($free) = join("", <$df>) =~ / (\d+) +\d+% / or die "cannot read the free space in $disks\n";
if ($needed > $free) {
  my ($needed_mib, $free_mib) = (int($needed / 2**20) + 1, int($free / 2**20));
  die "the snapshot needs $needed_mib MiB more in $disks, but only $free_mib MiB is free\n";
}
