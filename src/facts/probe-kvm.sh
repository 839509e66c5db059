#!/bin/sh
# Usage: probe-kvm.sh QEMU SECONDS KERNEL MAX_SECONDS
# Starts a KVM machine without disks or network, and stops it at the kernel's first line (the BIOS's, if KERNEL is
# empty). Prints the console output. Exits with:
#   0    if that line appeared
#   1    if QEMU exited first
#   124  if QEMU hung: it ran or idled for SECONDS
#   75   if MAX_SECONDS passed first, because the host was too busy to run QEMU (EX_TEMPFAIL)
qemu=$1 seconds=$2 kernel=$3 max_seconds=$4 banner=SeaBIOS
set -- -accel kvm -cpu host -m 256 -no-reboot -nographic -monitor none -net none
if [ -n "$kernel" ]; then
  banner='Linux version'
  set -- "$@" -kernel "$kernel" -append 'console=ttyS0 earlyprintk=ttyS0 panic=-1'
fi

# Usage: wait_for_hang PID
# Succeeds once the process's CPU time and idle time add up to SECONDS, or fails if it exits first. Time spent waiting
# for a CPU or a disk does not count. Times are in hundredths of a second, like utime and stime in proc_pid_stat(5).
wait_for_hang() {
  process=/proc/$1 idle=0 limit=$(printf %.0f "${seconds}e2")
  while sleep 0.1 && read -r stat < "$process/stat"; do
    grep -q '^State:.[RDT]' "$process"/task/*/status || idle=$((idle + 10))
    # shellcheck disable=SC2086 # Split the fields that follow the program's name.
    set -- ${stat##*) }
    [ $((${12} + ${13} + idle)) -lt "$limit" ] || return 0
  done
  return 1
}

# QEMU ignores a closed pipe, so the reader needs its PID to stop it. Signalling timeout(1) is not enough: just after
# starting QEMU, it exits without passing the signal on.
{
  timeout --kill-after=2 "$max_seconds" sh -c 'echo $$; exec "$@"' sh "$qemu" "$@" < /dev/null
  printf '\nexit code %s\n' $?
} | {
  read -r pid
  { wait_for_hang "$pid" && kill "$pid"; } 2> /dev/null &
  code=1
  while read -r line; do
    printf '%s\n' "$line"
    case $code:$line in
      1:*"$banner"*) code=0 && kill "$pid" ;;
      '1:exit code 124') code=75 ;;
    esac
  done
  if wait $! && [ $code != 0 ]; then code=124; fi
  exit $code
}
