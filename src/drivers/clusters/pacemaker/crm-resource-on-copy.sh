#!/bin/sh
# Takes the place of crm_resource in run-on-copy.sh. Nothing ever starts in the copy, so --wait would never end.
for argument; do
  case $argument in --wait | --cleanup | -C | --refresh | -R | --restart) exit ;; esac
done
exec /run/lab-resources/crm_resource "$@"
