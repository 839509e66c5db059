#!/bin/sh
# Run `lab up` first.
set -e
lab inventory > inventory.ini
ansible-playbook -i inventory.ini playbook.yml
lab ssh molly -- fence_xvm -o list
