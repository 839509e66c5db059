#!/bin/sh
# Runs in a container before its systemd starts. Copies the new files of lab to their places. boot-container.sh has put
# them into /.cluster-lab, together with this script.

# After the first time, cp keeps each replaced file as NAME.before-lab, because somebody may have edited it.
if [ -e /var/lib/cluster-lab ]; then backup=--suffix=.before-lab; else boot=first; fi
cd /.cluster-lab/files && find . -type f | while read -r file; do
  [ -e "/$file" ] && cmp -s "$file" "/$file" && continue
  [ -d "/${file%/*}" ] || mkdir -p "/${file%/*}"
  cp -a ${backup:+"$backup"} --remove-destination "$file" "/$file"
done
mkdir -p /var/lib/cluster-lab && touch /var/lib/cluster-lab

# If lab started the container, and the container is a node, it joins its cluster (`joinScript` in lab/paths.ts).
if [ -e /.cluster-lab/joins ] && [ -e /etc/cluster-lab-join ]; then sh /etc/cluster-lab-join "$boot"; fi
rm -rf /.cluster-lab
