#!/usr/bin/perl
# Usage: serve-tunnel.pl ADDRESS
# The end of a tunnel on a sandbox host. Routes the packets on stdin, which come from ADDRESS, and prints the replies.
# NAT makes them come from the host, so guests and faults treat them like those of a local sandbox's clients.
use strict;
use warnings;
require "./tun-device.pl";

my ($address) = @ARGV;
my ($device, $name) = create_tun_device();
run_or_die(qw(ip link set), $name, "up");
run_or_die(qw(ip route add), $address, "dev", $name);
run_or_die("echo 1 > /proc/sys/net/ipv4/ip_forward");
# libvirt rejects new connections into its networks. All tunnels share these rules, so they are left in place.
for my $rule (
  "FORWARD -i tunnel+ -j ACCEPT",
  "FORWARD -o tunnel+ -m conntrack --ctstate ESTABLISHED,RELATED -j ACCEPT",
  "POSTROUTING -t nat -s 169.254.0.0/18 -j MASQUERADE",
) {
  run_or_die("iptables --wait -C $rule 2> /dev/null || iptables --wait -I $rule");
}
syswrite STDOUT, "ready\n";
exit_with_first_child(start_relays($device, \*STDIN, \*STDOUT));
