#!/bin/sh
# Runs each test of CTS once. CTS_OPTIONS replaces --once with other options of CTSlab.py.
set -e
cd "$(dirname "$0")/.."
[ -d pacemaker ] || { echo 'the files of CTS are missing: run ./get-cts.sh' && exit 1; }
# Without ping, CTS would wait for the guests for hours.
command -v ping > /dev/null || { echo 'CTS needs ping on this machine: install it' && exit 1; }

host_map=
for guest in $LAB_GUESTS; do
  tar -c pacemaker | ssh "$guest" tar -x -C /root
  ssh "$guest" sh < install-in-guest.sh
  # The Remote tests turn the guest molly into the node remote-molly.
  host_map="$host_map$guest:$guest;remote-$guest:$guest;"
done

log=cts-$LAB_SEED.log
{
  # shellcheck disable=SC2086 # CTS_OPTIONS may have several options.
  python3 pacemaker/cts/cts/CTSlab.py --nodes "$LAB_GUESTS" --seed "$LAB_SEED" --set LogWatcher=journal \
    --stonith xvm --stonith-args "pcmk_host_map=$host_map" --test-ip-base 192.168.77.150 \
    ${CTS_OPTIONS:---once} 2>&1 || echo "CTS FAILED with exit code $?"
} | tee "$log"
# CTS exits with 0 even after a failed audit, or an unexpected error in a log (BadNews).
# README.md tells why this one error is harmless.
harmless='BadNews: .* pacemakerd\[[0-9]+\]: +error: Could not get executable for PID [0-9]+: No such file or directory'
! grep -v -E "$harmless" "$log" | grep -m 1 -E 'FAILED|BadNews: '
