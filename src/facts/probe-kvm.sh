#!/bin/sh
# Usage: probe-kvm.sh QEMU SECONDS [KERNEL]
# Starts a KVM machine without disks or network, and stops it at the kernel's first line (the BIOS's, without KERNEL).
# Prints the console output. Exits with 0 if that line appeared, 124 if it timed out, and 1 if QEMU exited first.
qemu=$1 seconds=$2 kernel=${3-} banner=SeaBIOS
set -- -accel kvm -cpu host -m 256 -no-reboot -nographic -monitor none -net none
if [ -n "$kernel" ]; then
  banner='Linux version'
  set -- "$@" -kernel "$kernel" -append 'console=ttyS0 earlyprintk=ttyS0 panic=-1'
fi

# QEMU ignores a closed pipe, so the reader needs its PID to stop it. Signalling timeout(1) is not enough: just after
# starting QEMU, it exits without passing the signal on.
{
  timeout --kill-after=2 "$seconds" sh -c 'echo $$; exec "$@"' sh "$qemu" "$@" < /dev/null
  printf '\nexit code %s\n' $?
} | {
  read -r pid
  code=1
  while read -r line; do
    printf '%s\n' "$line"
    case $code:$line in
      1:*"$banner"*) code=0 && kill "$pid" ;;
      '1:exit code 124') code=124 ;;
    esac
  done
  exit $code
}
