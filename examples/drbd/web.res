# Debian's kernel has DRBD 8.4.
resource web {
  device /dev/drbd1;
  disk /dev/disk/by-id/virtio-data;
  meta-disk internal;
  # A write is complete when both nodes have it.
  net { protocol C; }
  # When the nodes lose contact, suspend I/O until Pacemaker has made sure that the other node cannot be promoted.
  disk { fencing resource-and-stonith; }
  handlers {
    fence-peer "/usr/lib/drbd/crm-fence-peer.sh";
    after-resync-target "/usr/lib/drbd/crm-unfence-peer.sh";
  }
  on web1 { address 192.168.77.11:7789; }
  on web2 { address 192.168.77.12:7789; }
}
