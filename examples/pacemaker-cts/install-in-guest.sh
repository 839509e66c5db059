#!/bin/sh
# Installs the parts of CTS that run in a guest. Debian has no package with them.
set -e
cd /root/pacemaker
mkdir -p /usr/share/pacemaker/tests
cp -r cts/support /usr/share/pacemaker/tests/cts
install cts/support/cts-support cts/cts/cts-log-watcher /usr/lib/pacemaker

# ResourceRecover calls this program to find where a resource really runs.
# The -D options skip two headers that need ./configure.
# shellcheck disable=SC2046 # pkg-config prints several options.
gcc -o /usr/lib/pacemaker/cts-exec-helper daemons/execd/cts-exec-helper.c \
  -Iinclude -D_GNU_SOURCE -DPCMK__CONFIG_H -DPCMK__PORTABILITY__H \
  $(pkg-config --cflags --libs pacemaker-cib pacemaker-lrmd pacemaker-pe_status pacemaker-service glib-2.0 libxml-2.0)

# lab enables pacemaker for this boot only. CTS would conclude that a fenced guest joins the cluster by itself.
systemctl --quiet disable --runtime pacemaker

# Debian's `service NAME stop` first reads all socket units. On a busy machine, that adds 15 s to each stop of a node.
# shellcheck disable=SC2016 # The new script expands these.
printf '#!/bin/sh\nexec systemctl "$2" "$1"\n' > /usr/local/sbin/service
chmod +x /usr/local/sbin/service
