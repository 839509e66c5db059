#!/bin/sh
# Runs on your machine, and succeeds if the page can be fetched through the virtual IP.
exec curl -fsS -m 2 -o /dev/null http://192.168.77.100/
