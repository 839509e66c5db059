#!/bin/sh
found=$(ssh client timeout 4 ldapsearch -x -LLL -o nettimeout=1 -H ldap://192.168.77.100 -b dc=shop objectClass=device cn) || exit
echo "$found" | sed -n 's/^cn: //p'
