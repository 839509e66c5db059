# Debian 12 and 13 in one cluster, as during an upgrade. docs/guides/systems.md tells what this cluster cannot do.
name: releases
guests:
  molly: {}
  frederick: { image: { install: { debian: trixie } } }
