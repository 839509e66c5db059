#!/bin/sh
# Run `lab up` first.
set -e
where() { lab ssh molly -- crm_resource --quiet --locate --resource web-address; }
ask() {
  url=http://192.168.77.100/hello
  lab ssh molly -- "python3 -c 'import urllib.request as web; print(web.urlopen(\"$url\").read())'"
}

# Both guests write to the directory that the server shows.
lab ssh molly -- 'echo hello > /shared/hello'
ask
first=$(where)

# Move the address and the server to the other guest, as the cluster does when theirs fails.
lab ssh molly -- crm_resource --move --resource web
lab ssh molly -- crm_resource --wait
[ "$(where)" != "$first" ]
ask
lab ssh molly -- crm_resource --clear --resource web
