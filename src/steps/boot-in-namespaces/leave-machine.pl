#!/usr/bin/perl
# Makes the current directory the root directory (pivot_root(2)), detaches the files of the machine (umount2(2)), and
# starts systemd. One process does all this, because any other program would belong to the box and still see the files
# of the machine. perl(1) is there, because mmdebstrap(1) needs it. A container has an argument, and a box has none.
my ($here, $pivotRoot, $umount, $detach) = (".", number_of("pivot_root"), number_of("umount2"), 2);
syscall($pivotRoot, $here, $here) == 0 && syscall($umount, $here, $detach) == 0 or die "pivot_root: $!\n";
# An empty box ends here. It shows that the machine can start boxes (sandbox/box/trial.ts).
-e "usr" or print("ready\n"), exit;
# In a machine, systemd shares all mounts, so that a later mount also reaches services with a namespace of their own.
# In a container, it leaves that to us (mount(2): MS_SHARED, MS_REC).
if (@ARGV) { syscall(number_of("mount"), 0, my $root = "/", 0, (1 << 20) | 0x4000, 0) == 0 or die "mount: $!\n" }
%ENV = (container => "lab", PATH => "/usr/sbin:/usr/bin:/sbin:/bin");
exec "$_/systemd/systemd", "--log-target=journal" for "/usr/lib", "/lib";
die "systemd: $!\n";
