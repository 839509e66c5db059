#!/bin/sh
# Usage: trial.sh BOX SYSTEM COMMAND…
# Makes the directory BOX of a box and its empty SYSTEM, runs COMMAND there, and prints what it wrote. The script
# removes both directories itself, so that nothing stays if lab is killed.
. ./end-box.sh
box=$1 system=$2
shift 2
trap 'end_box "$box/"; rm -rf --one-file-system "$box" "$system"' EXIT
trap exit TERM HUP
exec 2>&1
mkdir -m 700 "$box" "$system" && mkdir "$box/changes" "$system/root" && ln -s "$system" "$box/host" || exit
cd "$system/root" && mkdir proc sys run tmp dev || exit
# Run a copy of env(1), because a cache on a disk with `noexec` lets no program run, and mmdebstrap(1) runs some there.
cp "$(command -v env)" "$system/env" && "$system/env" true || exit
cd "$box" && "$@"
[ ! -e console.log ] || cat console.log
