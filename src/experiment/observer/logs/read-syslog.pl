#!/usr/bin/perl
# Usage: read-syslog.pl FILE [--lines=N] [--since=-SECONDSs] [--unit=PATTERN]… [--follow [--no-tail]]
# Prints a syslog file like `journalctl --output=short-unix`, for systems without a journal. PATTERN selects programs,
# and may contain `*`. --no-tail is ignored, and --lines cannot be combined with --follow. Must run on Perl 5.8.
use strict;
use warnings;
use Getopt::Long;
use POSIX 'mktime';

GetOptions(\my %options, 'lines=i', 'since=s', 'unit=s@', 'follow', 'no-tail') or exit 2;
my ($file) = @ARGV;
my ($seconds_ago) = ($options{since} || '') =~ /(\d+)/;
my $since = defined $seconds_ago ? time - $seconds_ago : 0;
my $programs = join '|', map { join '.*', map { quotemeta } split /\*/, $_, -1 } @{ $options{unit} || ['*'] };

my %months;
@months{qw(Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec)} = 0 .. 11;

# syslog records the local time without the year. Assume the latest year that does not put the line in the future.
sub to_unix_time {
  my ($month, $day, $hour, $minute, $second) = @_;
  my $year = (localtime)[5];
  my @times = map { mktime($second, $minute, $hour, $day, $months{$month}, $_, 0, 0, -1) } $year, $year - 1;
  return $times[0] > time + 86400 ? $times[1] : $times[0];
}

# With --pid, tail(1) exits when this program is killed.
open my $log, '-|', 'tail', '-n', '+1', ($options{follow} ? ('-F', "--pid=$$") : ()), $file or die "tail: $!\n";
$| = 1;
my @last_lines;
while (<$log>) {
  my ($month, $day, $clock, $rest, $program) = /^(\w{3}) +(\d+) (\d\d:\d\d:\d\d) (\S+ ([^\s:\[]*).*)/ or next;
  next unless exists $months{$month} && $program =~ /^(?:$programs)$/;
  my $time = to_unix_time($month, $day, split /:/, $clock);
  next if $time < $since;
  my $line = "$time.000000 $rest\n";
  if ($options{lines}) {
    push @last_lines, $line;
    shift @last_lines if @last_lines > $options{lines};
  } else {
    print $line;
  }
}
print @last_lines;
exit(close $log ? 0 : 1);
