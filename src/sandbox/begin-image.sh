#!/bin/sh
# Usage: begin-image.sh DIRECTORY
# Makes the empty directory for a new image.
. ./whole-image.sh
empty_directory "$1"
