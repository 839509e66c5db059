#!/bin/sh
# Usage: inspect-image.sh DIRECTORY ARCHITECTURE NAME
# Prints an image's architecture and layer digests without downloading any layers.
. ./skopeo.sh
cd "$1" && describe_image "$2" "$3"
