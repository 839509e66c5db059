#!/bin/sh
# Usage: probe-sandbox.sh DIRECTORY COMMAND…
# Tests whether this machine can run a sandbox, by booting one with an empty root filesystem. Creates the sandbox's
# DIRECTORY, runs the boot COMMAND in it, and prints the output, including the console.log that COMMAND may write.
# The caller judges that output rather than the exit code: a successful boot prints `ready`.
# Nothing is left behind, even if lab is killed.
. ./kill-sandbox.sh
directory=$1 image=$1/host
shift
trap 'kill_sandbox "$directory/"; rm -rf --one-file-system "$directory"' EXIT
trap exit TERM HUP
exec 2>&1

# An inherited setgid bit would give new files a group that is not mapped into the sandbox.
mkdir -m 700 "$directory" && chmod g-s "$directory" || exit
# A sandbox boots from the OS image in `host`, whose root filesystem is `host/root`, and writes to `changes`.
mkdir "$directory/changes" "$image" "$image/root" || exit
cd "$image/root" && mkdir proc sys run tmp dev || exit
# Run a copy of env(1) to detect a `noexec` mount, which would prevent the sandbox from running any program.
cp "$(command -v env)" "$image/env" && "$image/env" true || exit
cd "$directory" && "$@"
if [ -e console.log ]; then cat console.log; fi
