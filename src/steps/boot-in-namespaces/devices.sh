#!/bin/sh
# The devices that a box gets, by their paths below /dev.
# shellcheck disable=SC2034 # gather.sh and boot.sh use the variable.
devices='null zero full random urandom tty net/tun kvm'
