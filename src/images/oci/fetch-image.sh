#!/bin/sh
# Usage: fetch-image.sh DIRECTORY ARCHITECTURE NAME DIGEST WORK
# Copies an image to the OCI layout WORK/layout. DIGEST is the SHA-256 of the output of inspect-image.sh.
set -e
. ./skopeo.sh
cd "$1"
architecture=$2 name=$3 digest=$4
mkdir -p "$5"
# Refer to the layout through a symlink, because skopeo would treat a colon in WORK as the end of the path.
links=$(mktemp -d)
trap 'rm -rf "$links"' EXIT
ln -s "$5" "$links/work"
layout=oci:$links/work/layout:image
tls=$(print_tls_option "$name")
# umoci(1) cannot read zstd.
skopeo --override-arch "$architecture" copy --quiet --retry-times 3 ${tls:+"--src-$tls"} --remove-signatures \
  --dest-compress-format gzip --dest-compress-level 1 "$name" "$layout"
found=$(describe_image "$architecture" "$layout")
[ "$(echo "$found" | sha256sum)" = "$digest  -" ] || { echo "$name changed during the download" >&2; exit 1; }
