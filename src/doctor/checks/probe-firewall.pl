#!/usr/bin/perl
# Usage: unshare --net perl probe-firewall.pl BRIDGE HOST/PREFIX GUEST GROUP PORT
# Tests whether the host's firewall would drop a guest's fence request, before the bridge and guest exist. Copies
# the rules into an empty network namespace and sends a packet there, leaving the host untouched.
# Exits with 0 if the packet arrives, 3 if it is dropped, and any other code if the test is inconclusive.
use strict;
use Socket qw(:DEFAULT inet_aton IPPROTO_IP IP_ADD_MEMBERSHIP);
my ($bridge, $host, $guest, $group, $port) = @ARGV;
# The parent is still in the host's network namespace.
my $pid = getppid;

system("ip link add guest up type veth peer name $bridge && ip link set $bridge up && ip address add $host dev $bridge")
  and exit 1;
my ($index) = `ip -o link show guest` =~ /^(\d+)/;
socket(my $daemon, AF_INET, SOCK_DGRAM, 0) or exit 1;
bind($daemon, pack_sockaddr_in($port, inet_aton($group))) or exit 1;
setsockopt($daemon, IPPROTO_IP, IP_ADD_MEMBERSHIP, inet_aton($group) . inet_aton($host =~ s{/.*}{}r)) or exit 1;

# Sends an empty UDP packet as a raw frame (packet(7)), so that only inbound rules apply.
sub arrives {
  my $header = pack 'CCn3CCna4a4', 0x45, 0, 28, 0, 0, 2, 17, 0, inet_aton($guest), inet_aton($group);
  substr($header, 10, 2) = pack 'n', 0xffff - unpack('%32n*', $header) % 0xffff;
  my $mac = "\x01\x00\x5e" . (substr(inet_aton($group), 1) & "\x7f\xff\xff");
  socket(my $card, 17, SOCK_DGRAM, 0) or exit 1;
  send($card, $header . pack('n4', 50000, $port, 8, 0), 0, pack('SniSCCa8', 17, 0x800, $index, 0, 0, 6, $mac));
  vec(my $waiting, fileno $daemon, 1) = 1;
  return select($waiting, undef, undef, 1) > 0 && defined recv($daemon, my $packet, 1, 0);
}

arrives() or exit 1;
# Skip iptables(8) tables, which nft(8) cannot print in full. `iif` requires an existing interface.
my $nft = `nsenter --target $pid --net nft list ruleset 2>&1`;
$nft = '' if $?;
$nft =~ s/^table ip6? (filter|nat|mangle|raw|security) \{.*?^\}//gms if $nft =~ /iptables|\bxt[ _]/;
$nft =~ s/\b([io]if) /$1name /g;
$nft =~ s/^\s*flags owner.*//gm;
# Rules that fail to load are ignored, so false negatives are possible but false positives are not.
if (open my $load, '|-', 'nft', '-f', '-') {
  print $load $nft;
  close $load;
}
system "nsenter --target $pid --net iptables-save | iptables-restore --noflush";
exit(arrives() ? 0 : 3);
