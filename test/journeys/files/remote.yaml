guests:
  molly: {}
  frederick: {}
  client:
    cluster: false
    setup: { packages: [pacemaker-remote], run: [systemctl restart pacemaker_remote] }
setup:
  files: [{ from: authkey, to: /etc/pacemaker/authkey, mode: 0640 }]
  run: ['chgrp haclient /etc/pacemaker /etc/pacemaker/authkey']
cluster: { resources: resources.xml }
