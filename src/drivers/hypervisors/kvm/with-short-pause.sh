#!/bin/sh
# Usage: with-short-pause.sh GUEST SECONDS COMMAND…
# Runs COMMAND, which moves the guest. If the guest pauses for SECONDS meanwhile, libvirt ends the move.
guest=$1 seconds=$2
shift 2
ask() { virsh -k 0 -c qemu:///system "$1" "$guest"; }
"$@" &
# The loop drops its errors, because virsh and kill fail as soon as the move is over. The errors of the move are kept.
until [ "$(ask domstate)" = paused ] || ! kill -0 $!; do sleep 0.5; done 2> /dev/null
# tail(1) only waits for the end of the move.
timeout --foreground "$seconds" tail --pid=$! -s 0.1 -f /dev/null || ask domjobabort
wait $!
