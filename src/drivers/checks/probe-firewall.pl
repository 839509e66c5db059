#!/usr/bin/perl
# Usage: unshare --net perl probe-firewall.pl BRIDGE HOST_ADDRESS/PREFIX GUEST_ADDRESS MULTICAST_GROUP PORT
# Tests whether the host's firewall would drop a guest's fence request, before the bridge and guest exist. Copies
# the rules into an empty network namespace and sends a packet there, leaving the host untouched.
# Exits with 0 if the packet arrives, 3 if it is dropped, and any other code if the test is inconclusive.
use strict;
use warnings;
use Socket qw(:DEFAULT inet_aton IPPROTO_IP IPPROTO_UDP IP_ADD_MEMBERSHIP);

my ($AF_PACKET, $ETH_P_IP) = (17, 0x800);
my ($bridge, $host_cidr, $guest_address, $group, $port) = @ARGV;
my ($host_address) = split m{/}, $host_cidr;
# The parent is still in the host's network namespace.
my $on_host = "nsenter --target " . getppid() . " --net";

# A veth pair stands in for the bridge and the guest's NIC.
system("ip link add guest up type veth peer name $bridge") == 0 or exit 1;
system("ip link set $bridge up && ip address add $host_cidr dev $bridge") == 0 or exit 1;
my ($guest_nic_index) = `ip -o link show guest` =~ /^(\d+)/ or exit 1;

# Listen like the fence daemon.
socket(my $listener, AF_INET, SOCK_DGRAM, 0) or exit 1;
bind($listener, pack_sockaddr_in($port, inet_aton($group))) or exit 1;
setsockopt($listener, IPPROTO_IP, IP_ADD_MEMBERSHIP, inet_aton($group) . inet_aton($host_address)) or exit 1;

# Returns an empty UDP packet from the guest to the multicast group (RFC 791, RFC 768).
sub build_packet {
  my ($version_and_header_length, $total_length, $ttl) = (0x45, 28, 2);
  my $ip_header = pack 'CCn3CCna4a4', $version_and_header_length, 0, $total_length, 0, 0, $ttl, IPPROTO_UDP, 0,
    inet_aton($guest_address), inet_aton($group);
  my $checksum = 0xffff - unpack('%32n*', $ip_header) % 0xffff;
  substr($ip_header, 10, 2) = pack 'n', $checksum;
  my ($source_port, $udp_length) = (50000, 8);
  return $ip_header . pack('n4', $source_port, $port, $udp_length, 0);
}

# Sends the packet as a raw frame (packet(7)), so that only inbound rules apply. Returns whether it arrives within 1 s.
sub is_delivered {
  my $group_mac = "\x01\x00\x5e" . (substr(inet_aton($group), 1) & "\x7f\xff\xff");
  my $sockaddr_ll = pack 'SniSCCa8', $AF_PACKET, $ETH_P_IP, $guest_nic_index, 0, 0, length $group_mac, $group_mac;
  socket(my $sender, $AF_PACKET, SOCK_DGRAM, 0) or exit 1;
  send($sender, build_packet(), 0, $sockaddr_ll);
  vec(my $readable = '', fileno $listener, 1) = 1;
  return select($readable, undef, undef, 1) > 0 && defined recv($listener, my $packet, 1, 0);
}

# Rules that fail to load are ignored, so a blocked request may go unnoticed, but there are no false alarms.
sub copy_nftables_rules {
  my $rules = `$on_host nft list ruleset 2>&1`;
  return if $? != 0;
  # Skip iptables(8) tables, which nft(8) cannot print in full.
  $rules =~ s/^table ip6? (filter|nat|mangle|raw|security) \{.*?^\}//gms if $rules =~ /iptables|\bxt[ _]/;
  # `iif` and `oif` require an existing interface, unlike `iifname` and `oifname`.
  $rules =~ s/\b([io]if) /$1name /g;
  # A table with an owner would disappear when nft exits.
  $rules =~ s/^\s*flags owner.*//gm;
  open my $nft, '|-', 'nft', '-f', '-' or return;
  print {$nft} $rules;
  close $nft;
}

# As a control, the packet must arrive while there are no rules.
is_delivered() or exit 1;
copy_nftables_rules();
system "$on_host iptables-save | iptables-restore --noflush";
exit(is_delivered() ? 0 : 3);
