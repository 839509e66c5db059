#!/bin/sh
# The cluster runs the corosync of the Containerfile, and fences a guest on which it dies.
set -e
lab ssh molly -- journalctl -u corosync | grep 'Corosync Cluster Engine 3.1.99'
lab fault kill-process frederick corosync
lab wait --fenced frederick
