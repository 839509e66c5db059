#!/bin/sh
# Installs the Debian packages for the lint and integration suites. lab and the other suites install their own.
set -e
apt-get update --quiet
DEBIAN_FRONTEND=noninteractive apt-get install --yes --quiet --no-install-recommends \
  openssh-server procps e2fsprogs curl git shellcheck python3 chromium zsh fish tcsh \
  fdisk iproute2 iputils-ping libperl-minimumversion-perl strace skopeo umoci libxen-dev qemu-utils pacemaker-cli-utils
mkdir -p /run/sshd
