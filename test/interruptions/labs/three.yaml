guests: { molly: { memory: 128M }, george: { memory: 128M }, frederick: { memory: 128M } }
image: { size: 1G }
disks: { shared: { size: 120M } }
