#!/bin/sh
# Usage: move-home.sh STRONG_RULE USUAL_RULE
# Moves a guest with a rule of Pacemaker, waits until it has arrived, and then gives the rule its usual score.
set -e
cibadmin --modify -o constraints --xml-text "$1"
crm_resource --wait --timeout=600
cibadmin --modify -o constraints --xml-text "$2"
