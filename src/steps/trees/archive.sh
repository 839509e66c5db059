#!/bin/sh
# Usage: pack OPTION… and unpack OPTION…
# tar(1) with the options that keep holes, owners and extended attributes. It keeps hard links by itself.
# The names of owners would be those of the host, and mean other users in a guest.
pack() { tar --create --sparse --numeric-owner --xattrs --xattrs-include='*' "$@"; }
unpack() { tar --extract --numeric-owner --xattrs --xattrs-include='*' "$@"; }
