#!/bin/sh
# Usage: is-packaged.sh FILE | is-packaged.sh --unit UNIT
# Exits with 0 if the program or unit was installed from a package and is unmodified, or is an exact copy of such a
# file: only the checksum is looked up, not the path.
file=$1
[ "$1" != --unit ] || file=$(systemctl show --property=FragmentPath --value "$2")
[ -f "$file" ] && sum=$(md5sum < "$file") || exit
# dpkg keeps init script checksums in its status file (deb-conffiles(5)) and all others in deb-md5sums(5).
grep -qsF "${sum%% *}" /var/lib/dpkg/status /var/lib/dpkg/info/*.md5sums
