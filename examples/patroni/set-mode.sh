#!/bin/sh
# Gives a running cluster the synchronous_mode of patroni.yml. Patroni itself reads bootstrap.dcs only once.
systemctl is-active --quiet patroni || exit 0
mode=$(sed -n 's/^ *synchronous_mode: //p' /etc/patroni/config.yml)
exec curl -sSf -o /dev/null --retry 60 --retry-delay 1 --retry-all-errors \
  -X PATCH -d "{\"synchronous_mode\": ${mode:-false}}" http://localhost:8008/config
