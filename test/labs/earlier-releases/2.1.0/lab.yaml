# Written by lab for fmtb40 (seal 9fc49bd00f0f311d, path 10c8aaf0); lab up writes it again, lab destroy removes it.
name: fmtb40
guests: 2
network: { subnet: 192.168.141.0/24 }
cluster: { stack: none }
