#!/bin/sh
# Ends when the cluster has nothing left to start, stop or fence, or after about 20 minutes.

# Whether the stop of a resource has failed on the last node. Nobody can fence that node, so the cluster stays busy.
is_stuck() {
  nodes=$(crm_mon -1 --output-as=xml | grep '<node .*\( online\| unclean\)="true"')
  [ "$(echo "$nodes" | wc -l)" = 1 ] && echo "$nodes" | grep -q ' online="true".* unclean="true"'
}

for _ in $(seq 120); do
  crm_resource --wait --timeout=5s
  # The exit code is 124 after the timeout.
  [ $? = 124 ] || break
  is_stuck && exit
done
for _ in $(seq 600); do
  crm_mon -1 --output-as=xml | grep -q 'status="pending"' || break
  is_stuck && exit
  sleep 1
done
