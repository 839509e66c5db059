#!/bin/sh
# Usage: kill-worker.sh DIRECTORY
# Kills a worker cluster's sandbox, even if lab has just been killed.
. ./host/kill-sandbox.sh

kill_sandbox "$1/"
# One of lab's commands may be about to start the sandbox. Every running command holds a lock on this file
# (hosts/work-lock.ts), so wait for it and kill the sandbox again.
if [ -e "$1.lock.work" ]; then flock -w 60 "$1.lock.work" true; fi
kill_sandbox "$1/"
