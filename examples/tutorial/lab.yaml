name: tutorial
hypervisor: container
guests: 3 # node1, node2 and node3
setup:
  files: [{ from: http-get, to: /usr/local/bin/http-get, mode: 0755 }]
  run: ['mkdir -p /srv/www && echo "Hello from $(uname -n)" > /srv/www/index.html']
cluster: { resources: web.xml }
