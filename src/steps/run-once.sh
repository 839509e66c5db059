#!/bin/sh
# Usage: run-once.sh RECORD ID COMMAND…
# Runs a command and appends its start and its result to the file RECORD, so that both are known even if lab is killed
# in between. See run-once.ts for the lines. A command that is cut short has no result: it may have done all its work.
record=$1 id=$2
shift 2

append() {
  (umask 077 && printf '%s\n' "$1" >> "$record") && sync "$record"
}

is_shutting_down() (
. ./is-shutting-down.sh
)

# Gives anything that the command left running two seconds to end, so that a `reboot &` has begun when lab looks.
wait_for_background_jobs() {
  for _ in $(seq 20); do
    grep -qs "LAB_ATTEMPT=$id-$$" /proc/[0-9]*/environ || return
    sleep 0.1
  done
}

# With pam_systemd(8), a shutdown begins by signalling every login session, which would kill even a plain `reboot`
# before it has exited. systemd never stops init.scope.
init_scope=/sys/fs/cgroup/init.scope/cgroup.procs
[ ! -w $init_scope ] || echo $$ > $init_scope

# The command gets the same signal. This shell runs the handler once the command has ended.
is_signalled=false
trap 'is_signalled=true' TERM HUP

mkdir -p "${record%/*}" && append "started $id" || exit
LAB_ATTEMPT=$id-$$ "$@"
code=$?
# A script that survives the signal can exit with 0 although one of its commands was killed.
if $is_signalled; then exit $code; fi
if [ $code = 0 ]; then
  append "$id" || exit
  wait_for_background_jobs
  exit 0
fi
# sh exits with 128 plus the signal number if its last command was killed. Linux has 64 signals.
if [ $code -gt 128 ] && [ $code -le 192 ]; then exit $code; fi
is_shutting_down || append "failed $id"
exit $code
