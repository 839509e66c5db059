#!/bin/sh
# Functions that identify and stop a command's session (credentials(7)), for other scripts to source. Each command runs
# in a session of its own, so the session holds all of its descendants except daemons.
# They return results in variables, which avoids starting a subshell. They need only POSIX sh, sleep(1) and the
# /proc of Linux 2.6.18, and print errors for processes that exit while being read.

# Usage: identify_session SESSION
# Sets `boot` to the boot ID, and `started` to the session leader's start time, or to nothing if the leader has exited.
# shellcheck disable=SC2034 # The caller reads them.
identify_session() {
  read -r boot < /proc/sys/kernel/random/boot_id
  line=
  read -r line < "/proc/$1/stat"
  # shellcheck disable=SC2086 # Splits the fields after the process name (proc_pid_stat(5)).
  set -- ${line##*) }
  # This is field 22, starttime.
  started=${20}
}

# Sets `groups` to the process groups in `sessions`, as arguments for kill. Fails if there are none.
# A process with a session of its own is a daemon, except under the programs below, which create one for the command
# that they run and wait for. Such sessions are added to `sessions`.
list_groups() {
  groups='' launchers=' ' leaders=''
  for file in /proc/[0-9]*/stat; do
    read -r line < "$file" || continue
    pid=${line%% *}
    # shellcheck disable=SC2086 # The fields are state, parent, process group and session.
    set -- ${line##*) }
    case $1 in Z | X) continue ;; esac
    case " $sessions " in
    *" $4 "*) ;;
    *) [ "$pid" != "$4" ] || leaders="$leaders $2:$pid"; continue ;;
    esac
    case "$groups " in *" -$3 "*) ;; *) groups="$groups -$3" ;; esac
    case $line in
    *' (su) '* | *' (runuser) '* | *' (sudo) '* | *' (apt) '* | *' (apt-get) '*) launchers="$launchers$pid " ;;
    esac
  done
  known=$sessions
  for leader in $leaders; do
    case $launchers in *" ${leader%:*} "*) sessions="$sessions ${leader#*:}" ;; esac
  done
  [ "$sessions" = "$known" ] || list_groups
  [ -n "$groups" ]
}

# Sets `now` to the uptime in seconds.
read_clock() {
  read -r now _ < /proc/uptime
  now=${now%.*}
}

# Usage: stop_session SESSION SECONDS
# Sends SIGTERM to a command's processes, and SIGKILL after SECONDS. Fails if any are left after another 5 s, as a
# process in uninterruptible sleep may be.
# shellcheck disable=SC2086 # `groups` is a list.
stop_session() {
  sessions=$1 grace_period=$2
  list_groups || return 0
  kill -s TERM -- $groups
  # A suspended process cannot handle SIGTERM.
  kill -s CONT -- $groups
  read_clock
  since=$now killed=''
  while list_groups; do
    read_clock
    [ $((now - ${killed:-now})) -le 5 ] || return 1
    if [ $((now - since)) -gt "$grace_period" ]; then
      kill -s KILL -- $groups
      killed=${killed:-$now}
    fi
    sleep 0.1
  done
}
