hypervisor: container
guests: 2
setup:
  packages: [crmsh]
  files:
    - { from: proxy.service, to: /etc/systemd/system/proxy.service }
    - { from: db.service, to: /etc/systemd/system/db.service }
  run: ['mkdir -p /srv/www && uname -n > /srv/www/index.html']
cluster: { resources: resources.crm }
