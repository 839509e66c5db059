#!/bin/sh
# lab runs the user's resource script against a copy of the CIB (Pacemaker's configuration) instead of the live
# cluster. For that, run-on-cib-copy.sh mounts this wrapper over pcs, crm, systemctl and other programs. $0 identifies
# the program, and the real one is in $work.
# While the user's script runs, LAB_LINE holds its current line number. The file in BASH_ENV keeps that up to date.
work=/run/lab-resources
program=${0##*/}
# This defines lab_log. lab's build inlines the file.
. ./script-log.sh

# Prints the non-option arguments, each followed by a space.
print_operands() {
  for argument; do
    case $argument in
      -*) ;;
      *) printf '%s ' "$argument" ;;
    esac
  done
}

# The script already runs as root, and the real sudo would drop CIB_file from the environment.
exec_without_sudo() {
  while :; do
    case $1 in
      -[ugp] | --user | --group) shift 2 ;;
      -*) shift ;;
      *) break ;;
    esac
  done
  [ $# -gt 0 ] || exit 0
  exec env "$@"
}

# Succeeds if systemctl or service is asked to change the state of a cluster daemon.
controls_cluster_daemon() {
  case $operands in
    *corosync* | *pacemaker* | *pcsd*) ;;
    *) return 1 ;;
  esac
  case " $operands" in
    *' start '* | *' restart '* | *' stop '* | *' enable '* | *' disable '*) return 0 ;;
    *) return 1 ;;
  esac
}

# Succeeds if the command sets up or starts the cluster, which lab has already done.
is_cluster_setup() {
  case "$program $operands" in
    # Exceptions: cib, cib-push, verify, and `node add-remote` or `add-guest` only concern the CIB.
    'pcs cluster cib'* | 'pcs cluster verify '* | 'pcs cluster node add-'*) return 1 ;;
    'pcs cluster '* | 'pcs host '* | 'pcs pcsd '* | 'pcs client '* | 'crm cluster '*) return 0 ;;
    'passwd hacluster ' | 'chpasswd ') return 0 ;;
    'systemctl '* | 'service '*) controls_cluster_daemon ;;
    *) return 1 ;;
  esac
}

# Succeeds if pcs is asked to clean up or restart a resource. Nothing is running in the copy.
acts_on_running_resource() {
  case "$program $operands" in
    'pcs resource cleanup '* | 'pcs resource refresh '* | 'pcs resource restart '*) return 0 ;;
    'pcs stonith cleanup '* | 'pcs stonith refresh '*) return 0 ;;
    *) return 1 ;;
  esac
}

# Calls this wrapper again without LAB_LINE, so that it does not log twice. Then
# logs the result, and exits with the same code.
run_and_log() {
  errors=$(mktemp "$work/errors.XXXXXX")
  LAB_LINE='' BASH_ENV='' "$0" "$@" 2> "$errors"
  code=$?
  lab_log called $code "$program $*" < "$errors"
  cat "$errors" >&2
  exit $code
}

exec_crm_resource() {
  case " $* " in
    # Nothing is running in the copy.
    *' --wait '* | *' --cleanup '* | *' -C '* | *' --refresh '* | *' -R '* | *' --restart '*) exit 0 ;;
    # Pacemaker would query systemd, which is unreachable here. All units support these actions.
    *' --show-metadata'?'systemd:'*)
      echo '<resource-agent name="unit"><version>1.1</version><parameters/><actions>'
      echo '<action name="start" timeout="100"/><action name="stop" timeout="100"/>'
      echo '<action name="monitor" timeout="100" interval="60"/></actions></resource-agent>'
      exit 0
      ;;
  esac
  exec "$work/crm_resource" "$@"
}

# pcs ignores the CIB_file variable and needs `-f FILE` instead.
exec_pcs() {
  # Drop --wait, because no resource will ever start in the copy.
  for argument; do
    shift
    case $argument in
      --wait | --wait=*) ;;
      *) set -- "$@" "$argument" ;;
    esac
  done
  # The script may be editing a CIB file of its own.
  for argument; do
    case $argument in -f*) exec "$work/pcs" "$@" ;; esac
  done

  errors=$(mktemp "$work/errors.XXXXXX")
  "$work/pcs" -f "$work/cib.xml" "$@" 2> "$errors"
  code=$?
  # `pcs status` must also show the copy, because scripts may use it to check whether a resource exists.
  if grep -q "'--corosync_conf' must be" "$errors"; then
    exec "$work/pcs" -f "$work/cib.xml" --corosync_conf /etc/corosync/corosync.conf "$@"
  fi
  # pcs rejects -f for commands that do not use the CIB, such as `pcs resource list`.
  if grep -q "'-f'.* not supported" "$errors"; then
    exec "$work/pcs" "$@"
  fi
  cat "$errors" >&2
  exit $code
}

if [ "$program" = sudo ]; then exec_without_sudo "$@"; fi

operands=$(print_operands "$@")
if is_cluster_setup; then
  lab_log skipped 0 "$program $operands" < /dev/null
  exit
fi
if acts_on_running_resource; then exit 0; fi

# Log the script's own calls. The tools also call each other, but without LAB_LINE, and expect some calls to fail.
if [ -n "$LAB_LINE" ]; then
  case $program in pcs | crm* | cibadmin) run_and_log "$@" ;; esac
fi

# A fence device that lab will replace does not need its agent installed on the guest.
if [ -e "$work/replaces-fence-devices" ]; then
  case "$program $operands" in
    'pcs '*'stonith create '*) set -- "$@" --force ;;
    'crm '*) set -- --force "$@" ;;
  esac
fi

case $program in
  crm_resource) exec_crm_resource "$@" ;;
  pcs) exec_pcs "$@" ;;
  *) exec "$work/$program" "$@" ;;
esac
