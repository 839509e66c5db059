#!/bin/sh
# Run `lab up` first.
set -e
lab ssh --all -- 'cat /etc/debian_version; pacemakerd --version'
lab ssh molly -- crm_mon -1 | grep 'Online: \[ frederick molly \]'

# Both releases use the shared disk at the same time.
lab ssh molly -- 'echo hello > /shared/hello'
lab ssh frederick -- grep hello /shared/hello
