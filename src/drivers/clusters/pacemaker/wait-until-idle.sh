#!/bin/sh
# Ends when the cluster has nothing left to start, stop or fence. Each of the two waits takes up to 10 minutes.
crm_resource --wait --timeout=600s
for _ in $(seq 600); do
  crm_mon -1 --output-as=xml | grep -q 'status="pending"' || break
  sleep 1
done
