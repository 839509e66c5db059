#!/usr/bin/perl
# The beginning of leave-machine.pl and only-variables.pl. It takes the user's login from a process before the process
# enters a box, because root in the box could use open files and Kerberos tickets.

# Close all files above stderr (close(2)).
opendir my $files, "/proc/self/fd";
syscall 3, $_ + 0 for grep { $_ > 2 } readdir $files;
# Start an empty session keyring (keyctl(2)). If the user has too many keyrings (EDQUOT, 122), the old one would stay.
syscall(250, 1, 0) < 0 && $! == 122 and die "no keyring: $!\n";
