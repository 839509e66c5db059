#!/bin/sh
# Usage: probe-sandbox.sh BOX COMMAND…
# Creates the directory BOX for a sandbox host with an empty root filesystem, runs COMMAND there and prints its
# output. The script cleans up after itself, so nothing is left behind if lab is killed.
. ./kill-sandbox.sh
box=$1 system=$1/host
shift
trap 'end_box "$box/"; rm -rf --one-file-system "$box"' EXIT
trap exit TERM HUP
exec 2>&1
mkdir -m 700 "$box" && chmod g-s "$box" && mkdir "$box/changes" "$system" "$system/root" || exit
cd "$system/root" && mkdir proc sys run tmp dev || exit
# Run a copy of env(1) to detect a `noexec` mount, which would prevent the sandbox from running any program.
cp "$(command -v env)" "$system/env" && "$system/env" true || exit
cd "$box" && "$@"
[ ! -e console.log ] || cat console.log
