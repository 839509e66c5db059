#!/usr/bin/perl
# Usage: mount-shares.pl LIST GUEST [ROOT]
# Gives a container the mounts in the file LIST, and ends those that it has from an earlier list. Before the boot, ROOT
# is its root directory. The file LIST.GUEST gets the lines of the mounts that the container has.
require "../../../steps/mounts/detached-mounts.pl";
my ($list, $guest, $root) = @ARGV;

sub lines_of { open my $file, "<", shift or return; <$file> }
sub identity { join ":", (stat shift)[0, 1] }

my @wanted = lines_of($list);
my @earlier = $root ? () : lines_of("$list.$guest");
open my $record, ">>", "$list.$guest" or die "$list.$guest: $!\n";
my %sources = map { $_ => { tree => detached((split)[0]), identity => identity((split)[0]) } } @wanted;

# From here on, no link of the container leads out of it. No program may start, because it would be the container's.
if ($root) {
  chroot($root) && chdir("/") or die "chroot $root: $!\n";
} else {
  enter(namespace_of(`systemctl show --property MainPID --value container\@$guest` + 0, "mnt"));
}

# EINVAL (22) and ENOENT (2) mean that somebody has ended the mount already.
for my $point (map { (split)[1] } grep { !$sources{$_} } @earlier) {
  syscall(number_of("umount2"), $point, 2) == 0 || $! == 22 || $! == 2 or die "umount $point: $!\n";
}

umask 022;
truncate $record, 0 or die "$list.$guest: $!\n";
my $code = 0;
for my $line (@wanted) {
  my $point = (split " ", $line)[1];
  eval {
    my $path = "";
    for my $name ($point =~ m{/[^/]+}g) {
      $path .= $name;
      next if -d $path;
      lstat $path and die "$path is no directory in $guest\n";
      mkdir $path or die "mkdir $path: $!\n";
    }
    attach($sources{$line}{tree}, "$point/.") if identity($point) ne $sources{$line}{identity};
    syswrite $record, $line or die "$list.$guest: $!\n";
  } or $code = 1, print STDERR "lab cannot mount $point: $@";
}
exit $code;
