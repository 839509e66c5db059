#!/bin/sh
# Usage: save.sh SNAPSHOTS SNAPSHOT FILES NAME…
# Saves SNAPSHOT in the directory SNAPSHOTS. Each NAME is a directory in FILES: that of a guest, or the shared one.
# The guests are frozen meanwhile, so that all archives show the same moment.
. ../../../steps/trees/archive.sh

# Ignore signals, because the guests would stay frozen.
trap '' HUP INT TERM
new=$1/.new to=$1/$2 files=$3
shift 3
rm -rf "$new" && mkdir -p "$new" || exit
code=0
systemctl freeze 'container@*.service' || code=1
for name; do
  pack -C "$files" -f "$new/$name.tar" "$name/changes" || { code=1; break; }
  # The files of a guest fit only the system that it has now.
  [ ! -L "$files/$name/host" ] || cp -P "$files/$name/host" "$new/$name.host" || { code=1; break; }
done
# The guests get the room back before they run again.
[ $code = 0 ] || rm -rf "$new"
systemctl thaw 'container@*.service' && [ $code = 0 ] && mv "$new" "$to" && exit
rm -rf "$new"
exit 1
