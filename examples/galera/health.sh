#!/bin/sh
# Runs on each node. Succeeds once the node has caught up with the other two.
status=$(mariadb -NBe "show status where variable_name in ('wsrep_cluster_size', 'wsrep_local_state_comment')") || exit
status=$(echo "$status" | cut -f 2 | xargs)
[ "$status" = 'Synced 3' ] || { echo "the node's state and the cluster size are: $status" >&2; exit 1; }
