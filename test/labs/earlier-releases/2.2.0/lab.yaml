# Written by lab for fmtacd (seal d5b1781dceb0b91d, path 56df8711); lab up writes it again, lab destroy removes it.
name: fmtacd
guests: 2
network: { subnet: 192.168.141.0/24 }
cluster: { stack: none }
