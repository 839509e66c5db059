name: own-image
hypervisor: container
image: { oci: docker-archive:node.tar }
guests:
  molly: {}
  frederick: {}
