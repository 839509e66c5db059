#!/bin/sh
# Functions that call skopeo(1).

# Usage: print_tls_option NAME
# Prints the option that disables TLS verification if the image's registry is on loopback, as Docker does.
# registries.conf(5) applies to all other registries. The option has no leading dashes, because `skopeo copy` needs a
# prefix there.
print_tls_option() {
  if printf %s "$1" | grep -Eq '^docker://(localhost|127(\.[0-9]+){3}|\[::1\])(:[0-9]+)?/'; then
    echo tls-verify=false
  fi
}

# Usage: describe_image ARCHITECTURE NAME
# Prints an image's architecture and its uncompressed layer digests. Unlike the manifest digest, these are the same
# in a registry and in an archive.
describe_image() {
  tls=$(print_tls_option "$2")
  skopeo --override-arch "$1" inspect ${tls:+"--$tls"} --config --format '{{.Architecture}} {{.RootFS.DiffIDs}}' "$2"
}
