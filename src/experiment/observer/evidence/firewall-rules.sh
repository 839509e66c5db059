#!/bin/sh
# Prints the guest's packet filter rules, using whichever tools are installed.
if command -v nft > /dev/null; then
  nft --stateless list ruleset
elif command -v iptables-save > /dev/null; then
  iptables-save
fi
