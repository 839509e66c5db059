#!/bin/sh
# Functions for other scripts to source.

# Usage: pack TAR_OPTION… and unpack TAR_OPTION…
# tar(1) wrappers that preserve sparse files, ownership and extended attributes. Hard links are preserved by
# default.
# Owners are numeric, because the host's usernames would map to different users on a guest.
pack() { tar --create --sparse --numeric-owner --xattrs --xattrs-include='*' "$@"; }
unpack() { tar --extract --numeric-owner --xattrs --xattrs-include='*' "$@"; }
