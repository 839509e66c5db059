#!/bin/sh
# Prints the version of the newest kernel, except for the small kernels of cloud images, which have `cloud` in it.
# shellcheck disable=SC2010 # Versions have no special characters.
newest_kernel() { ls /lib/modules | grep -v cloud | sort -V | tail -n 1; }
