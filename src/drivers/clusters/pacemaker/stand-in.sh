#!/bin/sh
# Takes the place of pcs, crm, systemctl and other programs in run-on-copy.sh. $0 tells which one is meant.
work=/run/lab-resources
program=${0##*/}

# Prints the arguments that are no options, each with a blank after it.
words() { for argument; do case $argument in -*) ;; *) printf '%s ' "$argument" ;; esac done; }

# lab has built and started the cluster. The note has only the first words, because a password may follow.
skip() {
  echo "$program $1" | cut -d ' ' -f 1-3 >> "$work/skipped"
  exit
}

command=$(words "$@")
case "$program $command" in
  'pcs cluster cib'* | 'pcs cluster verify '* | 'pcs cluster node add-'*) ;;
  'pcs cluster '* | 'pcs host '* | 'pcs pcsd '* | 'pcs client '* | 'crm cluster '*) skip "$command" ;;
  'passwd hacluster ' | 'chpasswd ') skip "$command" ;;
  'systemctl '* | 'service '*) case $command in *corosync* | *pacemaker* | *pcsd*)
    case " $command" in *' start '* | *' restart '* | *' stop '* | *' enable '* | *' disable '*) skip "$command" ;; esac
  esac ;;
  # Nothing runs in the copy, so there is nothing to clean up or to restart.
  'pcs resource cleanup '* | 'pcs resource refresh '* | 'pcs resource restart '*) exit ;;
  'pcs stonith cleanup '* | 'pcs stonith refresh '*) exit ;;
esac

# The guest need not have the agent of a fence device that lab will replace.
[ ! -e "$work/replaces" ] || case "$program $command" in
  'pcs '*'stonith create '*) set -- "$@" --force ;;
  'crm '*) set -- --force "$@" ;;
esac

case $program in
  crm_resource)
    case " $* " in
      *' --wait '* | *' --cleanup '* | *' -C '* | *' --refresh '* | *' -R '* | *' --restart '*) exit ;;
      # Pacemaker would ask systemd, which is out of reach here. All units have these actions.
      *' --show-metadata'?'systemd:'*) exec echo '<resource-agent name="unit">
<version>1.1</version><parameters/><actions>
<action name="start" timeout="100"/><action name="stop" timeout="100"/>
<action name="monitor" timeout="100" interval="60"/></actions></resource-agent>' ;;
    esac ;;
  pcs)
    for argument; do
      shift
      case $argument in --wait | --wait=*) ;; *) set -- "$@" "$argument" ;; esac
    done
    for argument; do case $argument in -f*) exec "$work/pcs" "$@" ;; esac done
    # pcs ignores the variable CIB_file, and needs the option -f instead.
    errors=$(mktemp "$work/errors.XXXXXX")
    "$work/pcs" -f "$work/cib.xml" "$@" 2> "$errors"
    code=$?
    # `pcs status` must show the copy too, because a script may ask it whether a resource exists.
    grep -q "'--corosync_conf' must be" "$errors" &&
      exec "$work/pcs" -f "$work/cib.xml" --corosync_conf /etc/corosync/corosync.conf "$@"
    # pcs refuses -f in the commands that do not use the CIB, such as `pcs resource list`.
    grep -q "'-f'.* not supported" "$errors" || { cat "$errors" >&2; exit $code; } ;;
esac
exec "$work/$program" "$@"
