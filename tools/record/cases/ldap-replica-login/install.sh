#!/bin/sh -e
systemctl disable --now slapd
install -d -o openldap -g openldap /var/lib/ldap/shop
case $(uname -n) in
  ldap1) id=1 peer=ldap2 password=secert ;;
  *) id=2 peer=ldap1 password=secret ;;
esac
sed -i "s/@ID@/$id/; s/@PEER@/$peer/; s/credentials=secret/credentials=$password/" /etc/ldap/slapd.conf
