#!/bin/sh
# Functions that identify and stop a command's session (credentials(7)), for other scripts to source. Each command runs
# in a session of its own, so the session holds all of its descendants except daemons.
# They return results in variables, which avoids starting a subshell. They need only POSIX sh, sleep(1) and the
# /proc of Linux 2.6.18, and print errors for processes that exit while being read.

# Usage: identify_session SESSION
# Sets `boot_id`, and sets `start_time` to the session leader's start time, or to nothing if the leader has exited.
# shellcheck disable=SC2034 # The caller reads them.
identify_session() {
  read -r boot_id < /proc/sys/kernel/random/boot_id
  line=
  read -r line < "/proc/$1/stat"
  # shellcheck disable=SC2086 # Splits the fields after the process name (proc_pid_stat(5)).
  set -- ${line##*) }
  # This is field 22, starttime.
  start_time=${20}
}

# Usage: scan_processes
# Sets `groups` to the process groups in `sessions`, as arguments for kill, and adds any child sessions to `sessions`.
# A process with a session of its own is a daemon, and is left alone, unless its parent is a "launcher" such as su,
# which creates a session for the command that it runs and waits for.
scan_processes() {
  # other_leaders holds PARENT:SESSION for each session that is not in `sessions`.
  groups='' launchers=' ' other_leaders=''
  for file in /proc/[0-9]*/stat; do
    read -r line < "$file" || continue
    # shellcheck disable=SC2086 # Splits the fields after the process name.
    set -- ${line##*) }
    pid=${line%% *} state=$1 parent=$2 group=$3 process_session=$4
    # Skip zombies.
    case $state in Z | X) continue ;; esac
    case " $sessions " in
    *" $process_session "*) ;;
    *)
      if [ "$pid" = "$process_session" ]; then other_leaders="$other_leaders $parent:$pid"; fi
      continue
      ;;
    esac
    case "$groups " in *" -$group "*) ;; *) groups="$groups -$group" ;; esac
    case $line in
    *' (su) '* | *' (runuser) '* | *' (sudo) '* | *' (apt) '* | *' (apt-get) '*) launchers="$launchers$pid " ;;
    esac
  done
  for leader in $other_leaders; do
    parent=${leader%:*} child_session=${leader#*:}
    case $launchers in *" $parent "*) sessions="$sessions $child_session" ;; esac
  done
}

# Scans until no further session turns up. Fails if `groups` is then empty.
list_groups() {
  known_sessions=
  while [ "$sessions" != "$known_sessions" ]; do
    known_sessions=$sessions
    scan_processes
  done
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
  terminated_at=$now killed_at=''
  while list_groups; do
    read_clock
    if [ -n "$killed_at" ] && [ $((now - killed_at)) -gt 5 ]; then return 1; fi
    if [ $((now - terminated_at)) -gt "$grace_period" ]; then
      kill -s KILL -- $groups
      killed_at=${killed_at:-$now}
    fi
    sleep 0.1
  done
}
