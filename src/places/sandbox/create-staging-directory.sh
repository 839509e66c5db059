#!/bin/sh
# Usage: create-staging-directory.sh DIRECTORY
# Creates the empty directory in which a new OS image is built, replacing any leftovers from an earlier attempt.
. ./image-helpers.sh
create_empty_directory "$1"
