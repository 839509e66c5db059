#!/bin/sh
# Usage: shift-image-ownership.sh FIRST_ID COUNT DIRECTORY
# Shifts an OS image's file ownership into the range of user IDs that root's sandboxes occupy.
. ./shift-ownership.sh
shift_ownership "$@"
