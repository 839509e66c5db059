#!/bin/sh
# Usage: probe-sandbox.sh DIRECTORY COMMAND…
# Tests whether this machine can run a sandbox. Creates the DIRECTORY of a sandbox host with an empty root filesystem,
# runs COMMAND there to boot it, and prints the output. Nothing is left behind, even if lab is killed.
. ./kill-sandbox.sh
directory=$1 image=$1/host
shift
trap 'kill_sandbox "$directory/"; rm -rf --one-file-system "$directory"' EXIT
trap exit TERM HUP
exec 2>&1

mkdir -m 700 "$directory" && chmod g-s "$directory" && mkdir "$directory/changes" "$image" "$image/root" || exit
cd "$image/root" && mkdir proc sys run tmp dev || exit
# Run a copy of env(1) to detect a `noexec` mount, which would prevent the sandbox from running any program.
cp "$(command -v env)" "$image/env" && "$image/env" true || exit
cd "$directory" && "$@"
if [ -e console.log ]; then cat console.log; fi
