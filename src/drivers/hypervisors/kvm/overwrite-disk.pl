#!/usr/bin/perl
# Usage: overwrite-disk.pl SOURCE TARGET
# Makes the disk image TARGET identical to SOURCE. Only the pages that differ are written, because rewriting whole
# disks would dominate the restore time and fill in the holes of sparse files.
use strict;
use warnings;

my ($SEEK_SET, $SEEK_DATA, $FICLONE) = (0, 3, 0x40049409);
my ($CHUNK_BYTES, $PAGE_BYTES) = (1 << 20, 4096);
my ($source_path, $target_path) = @ARGV;

open my $source, "<", $source_path or die "$source_path: $!\n";
open my $target, "+<", $target_path or die "$target_path: $!\n";
my $size = (stat $source)[7];
truncate $target, $size or die "$target_path: $!\n";
# On XFS and Btrfs, both files can share their blocks (ioctl_ficlone(2)).
exit if ioctl $target, $FICLONE, fileno $source;

# Returns the offset of the next chunk in which either file has data, or undef if only holes remain.
sub find_next_chunk {
  my ($offset) = @_;
  my ($data_start) = sort { $a <=> $b } grep { defined } map { sysseek $_, $offset, $SEEK_DATA } $source, $target;
  return defined $data_start ? $data_start - $data_start % $CHUNK_BYTES : undef;
}

sub read_chunk {
  my ($file, $path, $offset) = @_;
  sysseek $file, $offset, $SEEK_SET;
  sysread $file, my $bytes, $CHUNK_BYTES or die "$path: $!\n";
  return $bytes;
}

for (my $offset = 0; defined($offset = find_next_chunk($offset)); $offset += $CHUNK_BYTES) {
  my $wanted = read_chunk($source, $source_path, $offset);
  my $actual = read_chunk($target, $target_path, $offset);
  next if $wanted eq $actual;
  for (my $page_start = 0; $page_start < length $wanted; $page_start += $PAGE_BYTES) {
    my $page = substr $wanted, $page_start, $PAGE_BYTES;
    next if $page eq substr $actual, $page_start, $PAGE_BYTES;
    sysseek $target, $offset + $page_start, $SEEK_SET;
    my $written = syswrite($target, $page) // 0;
    die "incomplete write to $target_path: the disk may be full\n" if $written != length $page;
  }
}
