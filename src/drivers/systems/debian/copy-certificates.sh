#!/bin/sh
# Usage: copy-certificates.sh ROOT
# Copies this machine's locally added CA certificates into the root filesystem at ROOT, because a corporate mirror
# may require them. Debian keeps them in the first directory, Fedora in the second. update-ca-certificates(8) reads
# only files that end in .crt, so that suffix is added where it is missing.
for file in /usr/local/share/ca-certificates/*.crt /etc/pki/ca-trust/source/anchors/*; do
  [ ! -f "$file" ] || cp "$file" "$1/usr/local/share/ca-certificates/$(basename "$file" .crt).crt"
done
chroot "$1" update-ca-certificates
