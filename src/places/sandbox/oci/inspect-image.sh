#!/bin/sh
# Usage: inspect-image.sh BASE_DIRECTORY ARCHITECTURE REFERENCE
# Prints a container image's architecture and layer digests without downloading any layers.
#   BASE_DIRECTORY   the directory that a relative path in REFERENCE starts from
#   ARCHITECTURE     the variant to select from a multi-architecture image, such as amd64
#   REFERENCE        the image's name for skopeo(1), such as docker://debian:12 or docker-archive:node.tar
. ./skopeo.sh
cd "$1" && describe_image "$2" "$3"
