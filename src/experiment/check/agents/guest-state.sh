#!/bin/sh
# Prints the state that a resource agent may add to a guest, one item per line: addresses, links, routes, mounts and
# firewall rules. `lab check` compares it before the start and after the stop of a resource.
# Volatile items are omitted: counters, lifetimes, link-local addresses and login session mounts.
# Any read error is fatal, since it could hide something that an agent left behind.
set -e

# Usage: filter_output PROGRAM COMMAND…
# Filters the output of COMMAND through the awk(1) PROGRAM. Unlike a pipe, it fails if COMMAND fails.
filter_output() {
  program=$1
  shift
  output=$("$@")
  [ -z "$output" ] || printf '%s\n' "$output" | awk "$program"
}

# Usage: filter_optional_output PROGRAM COMMAND…
# Like filter_output, but tolerates a missing command or kernel feature, in which case no agent can add a rule either.
# The command's warnings do not look like rules, so PROGRAM drops them.
filter_optional_output() {
  program=$1
  shift
  command -v "$1" > /dev/null || return 0
  if output=$("$@" 2>&1); then
    printf '%s\n' "$output" | awk "$program"
  elif ! printf '%s\n' "$output" | grep -q 'not supported'; then
    echo "$output" >&2
    return 1
  fi
}

# shellcheck disable=SC2016 # These are programs for awk.
{
  filter_output '$6 != "link" && $4 !~ /^fe80/ { print "address", $4, "dev", $2 }' ip -o address show
  filter_output '{ sub(/[@:].*/, "", $2); print "link", $2 }' ip -o link show
  for family in -4 -6; do
    [ "$family" = -4 ] || [ -e /proc/net/if_inet6 ] || continue
    filter_output '!/proto (kernel|ra|dhcp)/ { sub(/ *$/, ""); print "route", $0 }' ip -o "$family" route show table all
    filter_optional_output '{ sub(/^[0-9]*:[ \t]*/, "routing rule "); print }' ip -o "$family" rule show
  done
  filter_output '$2 !~ /^\/(run\/(user|credentials)|proc\/sys\/fs\/binfmt_misc)/ { print "mount", $2 }' \
    cat /proc/self/mounts
  for save in iptables-save ip6tables-save; do filter_optional_output 'sub(/^-A /, "rule ")' "$save"; done
  # nft also lists iptables rules, in tables with these names. Chains and sets have handles too, but open a block.
  filter_optional_output '
    $1 == "table" { is_iptables_table = $3 ~ /^(filter|nat|mangle|raw)$/ && $2 ~ /^ip/; next }
    !is_iptables_table && / # handle / && !/\{ # handle/ { sub(/ # handle.*/, ""); $1 = $1; print "rule", $0 }
  ' nft --stateless --handle list ruleset
}
