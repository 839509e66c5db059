#!/bin/sh
# A resource agent that runs ocf:heartbeat:VirtualDomain, except to migrate emulated guests. That agent always migrates
# with `--live`, and without KVM, QEMU misses some of the memory that a running guest writes. So emulated guests stop
# while their memory is copied.
# shellcheck disable=SC2154 # Pacemaker sets the variables that begin with OCF.
virsh() { command virsh --connect "$OCF_RESKEY_hypervisor" --quiet "$@"; }

if [ "$1" = migrate_to ] && virsh dumpxml "$OCF_RESOURCE_INSTANCE" | grep -q "^<domain type='qemu'"; then
  # Use the name that the other host has in the cluster, because hosts may not know the name that `uname -n` prints.
  to=$OCF_RESKEY_CRM_meta_migrate_target
  virsh migrate --unsafe "$OCF_RESOURCE_INSTANCE" "qemu+ssh://$to/system" "tcp://$to"
  exit
fi
exec "$OCF_ROOT/resource.d/heartbeat/VirtualDomain" "$@"
