#!/bin/sh
# Prints what an agent may add to a guest, a line each: addresses, links, routes, mounts, and rules of the firewall.
# Lines that change by themselves are left out: counters, lifetimes, link-local addresses, and the mounts of logins.
ip -o address show | awk '$6 != "link" && $4 !~ /^fe80/ { print "address", $4, "dev", $2 }'
ip -o link show | awk '{ sub(/[@:].*/, "", $2); print "link", $2 }'
for family in -4 -6; do
  ip -o $family route show table all | grep -Ev 'proto (kernel|ra|dhcp)' | sed 's/^/route /; s/ *$//'
  ip -o $family rule show | sed 's/^[0-9]*:[[:space:]]*/routing rule /'
done
awk '$2 !~ /^\/(run\/(user|credentials)|proc\/sys\/fs\/binfmt_misc)/ { print "mount", $2 }' /proc/self/mounts
for program in iptables-save ip6tables-save; do
  ! command -v $program > /dev/null || $program | sed -n 's/^-A /rule /p'
done
# nft also lists the rules of iptables, in tables with these names.
! command -v nft > /dev/null || nft --stateless --handle list ruleset 2> /dev/null | awk '
  $1 == "table" { is_of_iptables = $3 ~ /^(filter|nat|mangle|raw)$/ && $2 ~ /^ip/; next }
  !is_of_iptables && / # handle / && !/\{ # handle/ { sub(/ # handle.*/, ""); $1 = $1; print "rule", $0 }'
