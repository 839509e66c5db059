#!/bin/sh
# The shim that run-on-cib-copy.sh mounts over pcs, crm, systemctl and other programs. $0 identifies the program.
work=/run/lab-resources
program=${0##*/}
. ./script-log.sh

# The script already runs as root, and the real sudo would drop CIB_file from the environment.
if [ "$program" = sudo ]; then
  while :; do case $1 in -[ugp] | --user | --group) shift 2 ;; -*) shift ;; *) break ;; esac done
  [ $# -gt 0 ] || exit 0
  exec env "$@"
fi

# Prints the non-option arguments, each followed by a space.
words() { for argument; do case $argument in -*) ;; *) printf '%s ' "$argument" ;; esac done; }

# lab has already set up and started the cluster.
skip() {
  lab_log skipped 0 "$program $1" < /dev/null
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
  # Nothing is running in the copy, so there is nothing to clean up or restart.
  'pcs resource cleanup '* | 'pcs resource refresh '* | 'pcs resource restart '*) exit ;;
  'pcs stonith cleanup '* | 'pcs stonith refresh '*) exit ;;
esac

# Log the script's own calls. The tools also call each other, but without LAB_LINE, and expect some calls to fail.
[ -z "$LAB_LINE" ] || case $program in pcs | crm* | cibadmin)
  errors=$(mktemp "$work/errors.XXXXXX")
  LAB_LINE='' BASH_ENV='' "$0" "$@" 2> "$errors"
  code=$?
  lab_log called $code "$program $*" < "$errors"
  cat "$errors" >&2
  exit $code ;;
esac

# A fence device that lab will replace does not need its agent installed on the guest.
[ ! -e "$work/replaces" ] || case "$program $command" in
  'pcs '*'stonith create '*) set -- "$@" --force ;;
  'crm '*) set -- --force "$@" ;;
esac

case $program in
  crm_resource)
    case " $* " in
      *' --wait '* | *' --cleanup '* | *' -C '* | *' --refresh '* | *' -R '* | *' --restart '*) exit ;;
      # Pacemaker would query systemd, which is unreachable here. All units support these actions.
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
    # pcs ignores the CIB_file variable and needs -f instead.
    errors=$(mktemp "$work/errors.XXXXXX")
    "$work/pcs" -f "$work/cib.xml" "$@" 2> "$errors"
    code=$?
    # `pcs status` must also show the copy, because scripts may use it to check whether a resource exists.
    grep -q "'--corosync_conf' must be" "$errors" &&
      exec "$work/pcs" -f "$work/cib.xml" --corosync_conf /etc/corosync/corosync.conf "$@"
    # pcs rejects -f for commands that do not use the CIB, such as `pcs resource list`.
    grep -q "'-f'.* not supported" "$errors" || { cat "$errors" >&2; exit $code; } ;;
esac
exec "$work/$program" "$@"
