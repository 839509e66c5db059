#!/bin/sh
# The cluster moves the greeter to the other guest, and the greeter greets from there.
set -e
place() { ssh molly crm_resource --resource greeter --locate --quiet; }
from=$(place)
ssh molly 'crm_resource --resource greeter --move && crm_resource --wait'
to=$(place)
test "$to" != "$from"
ssh "$to" cat /run/greeter-greeter | grep "hello from $to"
