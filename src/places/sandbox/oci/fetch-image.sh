#!/bin/sh
# Usage: fetch-image.sh BASE_DIRECTORY ARCHITECTURE REFERENCE CHECKSUM WORK
# Downloads a container image to the OCI layout WORK/layout. REFERENCE names the image for skopeo(1). If it is a local
# archive, its path is relative to BASE_DIRECTORY.
# CHECKSUM is the SHA-256 of what describe_image printed when lab inspected the image. A mismatch means that the tag has
# moved since.
set -e
. ./skopeo.sh
cd "$1"
architecture=$2 reference=$3 checksum=$4 work=$5
mkdir -p "$work"
# Refer to the layout through a symlink, because skopeo would treat a colon in WORK as the end of the path.
links=$(mktemp -d)
trap 'rm -rf "$links"' EXIT
ln -s "$work" "$links/work"
layout=oci:$links/work/layout:image
# This is either empty or `tls-verify=false`, which makes the option --src-tls-verify=false.
tls=$(print_tls_option "$reference")
# umoci(1) cannot read zstd.
run_skopeo "$reference" --override-arch "$architecture" copy --quiet ${tls:+"--src-$tls"} --remove-signatures \
  --dest-compress-format gzip --dest-compress-level 1 "$reference" "$layout"
found=$(describe_image "$architecture" "$layout")
[ "$(echo "$found" | sha256sum)" = "$checksum  -" ] || { echo "$reference changed during the download" >&2; exit 1; }
