#!/bin/sh
# Takes the place of pcs in run-on-copy.sh. pcs ignores the variable CIB_file, and needs the option -f instead.
pcs=/run/lab-resources/pcs
copy=/run/lab-resources/cib.xml

# The copy has no running resources, so there is nothing to clean up, to restart or to wait for.
case "$1 $2" in
  'resource cleanup' | 'resource refresh' | 'resource restart' | 'stonith cleanup' | 'stonith refresh') exit ;;
esac
for argument; do
  shift
  case $argument in
    --wait | --wait=*) ;;
    *) set -- "$@" "$argument" ;;
  esac
done

for argument; do
  case $argument in -f*) exec "$pcs" "$@" ;; esac
done

errors=$(mktemp /run/lab-resources/errors.XXXXXX)
"$pcs" -f "$copy" "$@" 2> "$errors"
code=$?
if [ $code != 0 ]; then
  # `pcs status` must show the copy too, because a script may ask it whether a resource exists.
  grep -q "'--corosync_conf' must be" "$errors" &&
    exec "$pcs" -f "$copy" --corosync_conf /etc/corosync/corosync.conf "$@"
  # pcs refuses -f in the commands that do not use the CIB, such as `pcs host auth`.
  grep -q "'-f'.* not supported" "$errors" && exec env -u CIB_file "$pcs" "$@"
fi
cat "$errors" >&2
exit $code
