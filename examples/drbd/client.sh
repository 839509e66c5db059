#!/bin/bash
# Runs on your machine. Writes its argument, or without one prints every number. Like curl -f, but needs no curl.
fetch="exec 3<> /dev/tcp/192.168.77.100/80 && printf 'GET /cgi-bin/orders?$1 HTTP/1.0\r\n\r\n' >&3 && cat <&3"
response=$(timeout 5 bash -c "$fetch") || exit
[[ $response == HTTP/1.?' 200 '* ]] || { head -n 1 <<< "$response" >&2; exit 1; }
sed '1,/^\r$/d' <<< "$response"
