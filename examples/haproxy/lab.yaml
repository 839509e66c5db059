name: haproxy
hypervisor: container
guests:
  lb1: {}
  lb2: {}
  web1: &web
    cluster: false
    setup:
      run:
        - echo "Hello from $(uname -n)" > /var/www/html/index.html
        - systemctl enable --now nginx
  web2: *web
setup:
  packages: [haproxy, nginx, curl]
  files: [{ from: haproxy.cfg, to: /etc/haproxy/haproxy.cfg }]
  # Debian starts both at boot. Pacemaker runs HAProxy, and only the web servers need nginx.
  run: [systemctl disable --now haproxy nginx]
cluster: { resources: resources.pcs }
clients: { read: read.sh }
