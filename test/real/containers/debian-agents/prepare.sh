#!/bin/sh
# Leaves the servers to Pacemaker, and configures what their agents need.
set -e
systemctl disable --now apache2 haproxy mariadb named nginx postfix postgresql proftpd redis-server slapd
systemctl stop postfix@- postgresql@15-main
mkdir -p /srv/files /srv/mounted
install -d -o mysql /var/log/mysql
# nginx has port 80.
echo 'Listen 8080' > /etc/apache2/ports.conf
printf 'frontend web\n  bind :8081\n  http-request return status 200\n' > /etc/haproxy/haproxy.cfg
printf 'pid file = /run/rsyncd.pid\n[files]\npath = /srv/files\n' > /etc/rsyncd.conf
# The replica must reach the primary.
sed -i 's/^bind .*/bind */; s/^protected-mode .*/protected-mode no/' /etc/redis/redis.conf
# named must not ask the internet for its keys.
echo 'options { directory "/var/cache/bind"; recursion no; dnssec-validation no; };' > /etc/bind/named.conf.options
