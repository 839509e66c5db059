#!/bin/bash
# Usage: start-devices.sh DEVICE…
# Starts the emulated fence devices, such as BMCs or a PDU, and exits when any of them exits. Each DEVICE is one
# argument, "ADDRESS OUTLET=GUEST…", such as "192.168.77.254 1=molly 2=frederick". The unit (emulated-device.ts) sets:
#   HERE     the directory of the device's scripts. `serve` execs its server, given ADDRESS, GUESTS and PASSWORD.
#   FAULTS   a directory with a file for each guest whose device has an injected fault
#   KEY      the fencing key, from which the password is derived
#   BRIDGE   the interface that gets the addresses
trap 'exit 0' TERM
trap 'for device; do ip address delete "${device%% *}/32" dev "$BRIDGE"; done' EXIT
export ADDRESS GUESTS PASSWORD
for device; do
  ADDRESS=${device%% *} GUESTS=${device#* }
  PASSWORD=$(sha256sum "$KEY" | cut -c 1-16)
  # A `dead` device does not answer, and a `locked` one rejects the password. cat(1) fails for a guest without a fault.
  case $(for guest in $GUESTS; do cat "$FAULTS/${guest#*=}"; done 2> /dev/null) in
    *dead*)
      # Start a placeholder instead of the server, so that the final `wait` has a job to wait for.
      sleep infinity &
      continue
      ;;
    *locked*) PASSWORD=another-password ;;
  esac
  ip address replace "$ADDRESS/32" dev "$BRIDGE"
  (umask 077 && mkdir -p "$ADDRESS" && cd "$ADDRESS" && . "$HERE/serve") &
  # Wait until the server, which has kept the subshell's PID, is listening.
  until ss -Hlntup | grep -q "pid=$!,"; do
    kill -0 $! || exit 1
    sleep 0.1
  done
done
# `lab fault device` restarts the unit and must not return until the devices are listening again.
systemd-notify --ready
wait -n
