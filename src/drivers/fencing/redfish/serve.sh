#!/bin/sh
# Runs bmc.py as the BMC of one guest, with a new certificate.
# emulated.ts describes the variables.
openssl req -x509 -newkey rsa:2048 -nodes -days 3650 -subj "/CN=$ADDRESS" \
  -keyout key.pem -out certificate.pem
GUEST=${GUESTS#*=} exec python3 "$HERE/bmc.py"
