#!/bin/sh
# Usage: cut-power.sh DIRECTORY/
# Kills a sandbox host immediately.
. ./kill-sandbox.sh
end_box "$1"
