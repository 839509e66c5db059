#!/bin/sh
# Prints attributes of the files that a service may need, one per line: the attribute, two spaces and the path.
# Covers executables, /etc and the paths listed on stdin. Paths that do not exist are skipped.

# Usage: print_attributes PATH [--no-checksums]
print_attributes() {
  [ -e "$1" ] || return 0
  find "$1" -xdev -maxdepth 4 ! -type d -printf '%m %u %l  %p\n'
  [ "$2" = --no-checksums ] || find "$1" -xdev -maxdepth 4 -type f -size -1024k -exec md5sum {} +
}
for path in /usr/bin /usr/sbin; do print_attributes "$path" --no-checksums; done
for path in /etc /usr/local /usr/lib/ocf; do print_attributes "$path"; done
while read -r path; do print_attributes "$path"; done
exit 0
