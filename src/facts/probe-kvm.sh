#!/bin/sh
# Usage: probe-kvm.sh QEMU HANG_SECONDS KERNEL WALL_SECONDS
# Tests whether KVM really works, since on some nested hosts QEMU starts but the guest's kernel hangs.
# Starts a KVM machine without disks or network, and stops it at the kernel's first line (the BIOS's, if KERNEL is
# empty). Prints the console output. Exits with:
#   0    if that line appeared
#   1    if QEMU exited first
#   124  if QEMU hung: it ran or idled for HANG_SECONDS
#   75   if WALL_SECONDS passed first, because the host was too busy to run QEMU (EX_TEMPFAIL)
qemu=$1 hang_seconds=$2 kernel=$3 wall_seconds=$4 banner=SeaBIOS
set -- -accel kvm -cpu host -m 256 -no-reboot -nographic -monitor none -net none
if [ -n "$kernel" ]; then
  banner='Linux version'
  set -- "$@" -kernel "$kernel" -append 'console=ttyS0 earlyprintk=ttyS0 panic=-1'
fi

# Usage: wait_for_hang PID
# Succeeds once the process's CPU time and idle time add up to HANG_SECONDS, or fails if it exits first. Time spent
# waiting for a CPU or a disk does not count. Times are in hundredths of a second, as in proc_pid_stat(5).
wait_for_hang() {
  process=/proc/$1 idle=0 limit=$(printf %.0f "${hang_seconds}e2")
  while sleep 0.1 && read -r stat < "$process/stat"; do
    grep -q '^State:.[RDT]' "$process"/task/*/status || idle=$((idle + 10))
    # shellcheck disable=SC2086 # Split the fields that follow the program's name.
    set -- ${stat##*) }
    # These are fields 14 and 15 of the whole line.
    user_time=${12} system_time=${13}
    [ $((user_time + system_time + idle)) -lt "$limit" ] || return 0
  done
  return 1
}

# Usage: run_qemu OPTION…
# Prints QEMU's PID, its console output, and finally its exit code. QEMU ignores a closed pipe, so the reader needs the
# PID to stop it. Signalling timeout(1) is not enough: just after starting QEMU, it exits without passing the signal on.
run_qemu() {
  timeout --kill-after=2 "$wall_seconds" sh -c 'echo $$; exec "$@"' sh "$qemu" "$@" < /dev/null
  printf '\nexit code %s\n' $?
}

# Reads the output of run_qemu, and returns this script's exit code.
watch_console() {
  read -r qemu_pid
  { wait_for_hang "$qemu_pid" && kill "$qemu_pid"; } 2> /dev/null &
  watchdog_pid=$!
  outcome=exited
  while read -r line; do
    printf '%s\n' "$line"
    [ $outcome = exited ] || continue
    case $line in
      *"$banner"*) outcome=booted && kill "$qemu_pid" ;;
      # timeout(1) exits with 124 once WALL_SECONDS have passed.
      'exit code 124') outcome=too-busy ;;
    esac
  done
  if wait $watchdog_pid && [ $outcome != booted ]; then outcome=hung; fi
  case $outcome in
    booted) return 0 ;;
    exited) return 1 ;;
    hung) return 124 ;;
    too-busy) return 75 ;;
  esac
}

run_qemu "$@" | watch_console
