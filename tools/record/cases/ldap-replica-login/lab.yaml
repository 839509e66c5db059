hypervisor: container
storage: none
guests: { ldap1: {}, ldap2: {}, client: { cluster: false } }
setup:
  packages: [slapd, ldap-utils]
  files:
    - { from: slapd.conf, to: /etc/ldap/slapd.conf }
    - { from: base.ldif, to: /root/base.ldif }
    - { from: install.sh, to: /root/install.sh }
  run: [{ command: sh -e /root/install.sh, files: [install.sh, slapd.conf] }]
cluster:
  resources: resources.crm
  bootstrap:
    - slapadd -w -S 1 -f /etc/ldap/slapd.conf -l /root/base.ldif && chown -R openldap:openldap /var/lib/ldap/shop
clients: { write: write.sh, read: read.sh }
