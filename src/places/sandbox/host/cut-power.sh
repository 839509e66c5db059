#!/bin/sh
# Usage: cut-power.sh DIRECTORY/
# Kills a sandbox host immediately.
. ./kill-sandbox.sh
kill_sandbox "$1"
