#!/bin/sh
printf 'dn: cn=%s,dc=shop\nobjectClass: device\ncn: %s\n' "$1" "$1" |
  ssh client timeout 4 ldapadd -x -o nettimeout=1 -H ldap://192.168.77.100 -D cn=admin,dc=shop -w secret > /dev/null
