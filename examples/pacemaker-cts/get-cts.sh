#!/bin/sh
# Gets CTS from Debian's source package into pacemaker/.
# Usage: ./get-cts.sh [MIRROR]
set -e
cd "$(dirname "$0")"
rm -rf pacemaker
mkdir pacemaker

# The version must be the one in the guests, because CTS searches the logs for exact messages.
url=${1:-http://deb.debian.org/debian}/pool/main/p/pacemaker/pacemaker_2.1.5.orig.tar.gz
digest=7654b78f08d4994b9fd31b8592addbd7f4b173e2cbf30336722419f1ce45e185
curl -fsSL -o pacemaker/source.tar.gz "$url"
echo "$digest  pacemaker/source.tar.gz" | sha256sum --check --quiet
tar -xf pacemaker/source.tar.gz -C pacemaker --strip-components=1 --no-same-owner \
  --wildcards '*/cts/lab' '*/cts/support' '*/include' '*/cts-exec-helper.c'
rm pacemaker/source.tar.gz

# Fill in Debian's paths, as Pacemaker's ./configure does.
for template in pacemaker/cts/*/*.in; do
  sed 's|@BASH_PATH@|/bin/bash|
    s|@CRM_CONFIG_DIR@|/var/lib/pacemaker/cib|
    s|@CRM_DAEMON_DIR@|/usr/lib/pacemaker|
    s|@CRM_DAEMON_USER@|hacluster|
    s|@CRM_LOG_DIR@|/var/log/pacemaker|
    s|@INITDIR@|/etc/init.d|
    s|@OCF_ROOT_DIR@|/usr/lib/ocf|
    s|@PACKAGE@|pacemaker|
    s|@PCMK__COROSYNC_CONF@|/etc/corosync/corosync.conf|
    s|@PCMK__FENCE_BINDIR@|/usr/sbin|
    s|@PYTHON@|/usr/bin/python3|
    s|@datadir@|/usr/share|
    s|@libexecdir@|/usr/lib|
    s|@runstatedir@|/run|
    s|@systemdsystemunitdir@|/lib/systemd/system|' "$template" > "${template%.in}"
done
# CTS imports its modules from a directory with the name cts.
mv pacemaker/cts/lab pacemaker/cts/cts
