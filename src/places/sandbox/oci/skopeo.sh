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

# Usage: run_skopeo NAME ARGUMENT…
# Runs skopeo on the image NAME, and tries again after a brief outage of its registry. skopeo's own --retry-times does
# not cover HTTP 5xx responses in version 1.9. Returns 75 (EX_TEMPFAIL in sysexits.h) if the registry is unavailable.
run_skopeo() {
  case $1 in docker://*) shift ;; *) shift; skopeo "$@"; return ;; esac
  for delay in 1 2 4 ''; do
    { errors=$(skopeo "$@" 2>&1 >&3) && return; } 3>&1
    status=75
    case $errors in
      *'HTTP status: 5'* | *'from registry 5'* | *'connection re'* | *': EOF'* | *'unexpected EOF'*) ;;
      # This machine is offline, or skopeo has already waited.
      *'dial tcp'* | *'i/o timeout'* | *'handshake timeout'* | *'too many requests'* | *toomanyrequests*) break ;;
      *) status=1; break ;;
    esac
    [ -z "$delay" ] || sleep "$delay"
  done
  printf '%s\n' "$errors" >&2
  return "$status"
}

# Usage: describe_image ARCHITECTURE NAME
# Prints an image's architecture and its uncompressed layer digests. Unlike the manifest digest, these are the same
# in a registry and in an archive.
describe_image() {
  tls=$(print_tls_option "$2")
  run_skopeo "$2" --override-arch "$1" inspect ${tls:+"--$tls"} --config \
    --format '{{.Architecture}} {{.RootFS.DiffIDs}}' "$2"
}
