#!/usr/bin/perl
# Usage: overwrite-disk.pl FROM TO
# Makes the file TO identical to FROM. Only the pages that differ are written, because rewriting whole disks would
# dominate the restore time and fill in holes.
open my $from, "<", $ARGV[0] or die "$ARGV[0]: $!\n";
open my $to, "+<", $ARGV[1] or die "$ARGV[1]: $!\n";
truncate $to, -s $from;
exit if ioctl $to, 0x40049409, fileno $from; # FICLONE: on XFS and Btrfs, both files then share their blocks.
my ($size, $page) = (1 << 20, 4096);
for (my $at = 0;; $at += $size) {
  my ($data) = sort { $a <=> $b } grep defined, map { sysseek $_, $at, 3 } $from, $to; # SEEK_DATA skips holes.
  last unless defined $data;
  $at = $data - $data % $size;
  sysseek $_, $at, 0 for $from, $to;
  sysread $from, my $wanted, $size or die "$ARGV[0]: $!\n";
  sysread $to, my $found, $size or die "$ARGV[1]: $!\n";
  next if $wanted eq $found;
  for (my $n = 0; $n < length $wanted; $n += $page) {
    my $part = substr $wanted, $n, $page;
    next if $part eq substr $found, $n, $page;
    sysseek $to, $at + $n, 0;
    syswrite($to, $part) == length $part or die "incomplete write to $ARGV[1]: the disk may be full\n";
  }
}
