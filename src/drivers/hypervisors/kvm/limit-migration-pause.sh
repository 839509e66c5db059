#!/bin/sh
# Usage: limit-migration-pause.sh GUEST SECONDS COMMAND…
# Runs COMMAND, which live-migrates the guest, and aborts the migration if the guest stays paused for SECONDS. After a
# longer pause, the cluster would fence it. Exits with COMMAND's exit code.
guest=$1 seconds=$2
shift 2
run_virsh() { virsh -k 0 -c qemu:///system "$1" "$guest"; }
"$@" &
migration_pid=$!
# Wait until the guest pauses or the migration ends.
# virsh and kill fail once the migration is over, so discard the loop's errors. COMMAND's errors are kept.
until [ "$(run_virsh domstate)" = paused ] || ! kill -0 $migration_pid; do sleep 0.5; done 2> /dev/null
# tail(1) is only used to wait for the migration to finish.
timeout --foreground "$seconds" tail --pid=$migration_pid -s 0.1 -f /dev/null || run_virsh domjobabort
wait $migration_pid
