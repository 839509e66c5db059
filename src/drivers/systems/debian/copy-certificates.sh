#!/bin/sh
# Usage: copy-certificates.sh ROOT
# Copies the certificates that somebody added to this machine into the system in ROOT, because a company's mirror may
# need them. Debian has them in the first directory, Fedora in the second.
for file in /usr/local/share/ca-certificates/*.crt /etc/pki/ca-trust/source/anchors/*; do
  [ ! -f "$file" ] || cp "$file" "$1/usr/local/share/ca-certificates/$(basename "$file" .crt).crt"
done
chroot "$1" update-ca-certificates
