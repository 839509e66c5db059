#!/bin/sh
# Usage: shift-image-ownership.sh FIRST_ID COUNT DIRECTORY
# Shifts an image's file ownership into the ID range used by root's sandboxes.
. ./shift-ownership.sh
to_box "$@"
