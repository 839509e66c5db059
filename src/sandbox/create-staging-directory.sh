#!/bin/sh
# Usage: create-staging-directory.sh DIRECTORY
# Creates an empty staging directory for a new image.
. ./image-helpers.sh
empty_directory "$1"
