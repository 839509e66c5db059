# Debian's resource agents (docs/reference/debian-agents.md). Copy one of the files *.crm to resources.crm, and type `lab check`.
name: agents
hypervisor: container
guests: { molly: {}, frederick: {} }
setup:
  packages:
    - apache2
    - bind9
    - bind9-host
    - crmsh
    - haproxy
    - iptables
    - iputils-ping
    - ldap-utils
    - mariadb-server
    - nginx-light
    - postfix
    - postgresql
    - proftpd-core
    - psmisc
    - redis-server
    - rsync
    - slapd
    - wget
  files: [{ from: prepare.sh, to: /root/prepare.sh }]
  run: [{ command: sh /root/prepare.sh, files: [/root/prepare.sh] }]
cluster: { resources: resources.crm }
