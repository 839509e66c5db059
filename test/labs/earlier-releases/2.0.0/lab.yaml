# Written by lab for fmt3f0 (seal 57dc2484630fde0f, path e2cbd1db); lab up writes it again, lab destroy removes it.
name: fmt3f0
guests: 2
network: { subnet: 192.168.141.0/24 }
cluster: { stack: none }
