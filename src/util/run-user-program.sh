#!/bin/sh
# Usage: run-user-program.sh LIMIT OVERFLOW_MESSAGE COMMAND…
# Runs a user-supplied program on a guest and exits when it does, with its exit code. It does not wait for daemons that
# the program has started, even though they keep its stdout and stderr open. To that end, each stream goes through a
# filter, which stops at a marker line that this script appends once the program has exited.
# If either stream exceeds LIMIT bytes, the script closes it, prints OVERFLOW_MESSAGE and exits with 1.
#
#   run_program ─ stdout ─ (descriptor 3) ─ filter_stream ─ (descriptor 5) ─▶ this script's stdout
#               ├ stderr ────────────────── filter_stream ──────────────────▶ this script's stderr
#               └ exit code ─ (descriptor 4) ─▶ $outcome, to which a filter may also write `overflow`
limit=$1 overflow_message=$2 end_marker=end-of-the-program-$$
shift 2
marker_exit_code=7

# Buffers would lose a hung program's last lines. RHEL 5 has no stdbuf(1), and the alternatives are slower.
if command -v stdbuf > /dev/null; then
  exec_sed() { exec stdbuf -oL sed "$@"; }
  copy_up_to_limit() { stdbuf -oL head -c "$limit"; }
else
  exec_sed() { exec sed -u "$@"; }
  copy_up_to_limit() { dd bs=1 count="$limit" 2> /dev/null; }
fi

# Copies stdin up to the marker. Fails if it is cut short, as happens when head(1) closes the pipe at the limit.
copy_until_marker() {
  (
    # The memory limit guards against an endless line.
    # shellcheck disable=SC3045 # dash and bash have -v.
    ulimit -v 262144
    # At the marker, print any unterminated output that precedes it on the same line, and quit.
    exec_sed -n -e "/$end_marker\$/{" -e "s/$end_marker\$//" -e '/./p' -e "q$marker_exit_code" -e '}' -e p
  )
  [ $? = $marker_exit_code ]
}

# Discards what the program's daemons print later, because a closed pipe would kill them.
drain_in_background() {
  # A background job's stdin would be /dev/null, so pass it on explicitly.
  exec 6<&0
  # The job lasts as long as the daemons, so a shutdown must be able to end it.
  trap - TERM HUP
  cat <&6 > /dev/null 2>&1 3>&- 4>&- 5>&- &
}

copy_then_drain() {
  if copy_until_marker; then
    drain_in_background
  else
    echo overflow >&4
  fi
}

# If lab is killed, nothing reads the output. Discard it then, so that the program can finish.
forward_up_to_limit() {
  copy_up_to_limit || head -c "$limit" > /dev/null
}

# A filter outlives a signal to the process group, or a handler that prints would be killed by SIGPIPE.
filter_stream() {
  trap '' TERM HUP
  copy_then_drain | forward_up_to_limit
}

run_program() {
  "$@" 3>&- 4>&- 5>&-
  echo $? >&4
  echo "$end_marker" >&2
  echo "$end_marker"
}

# A pipe carries only stdout, so stderr takes its place there while the real stdout goes to descriptor 3.
run_with_filtered_stderr() {
  run_program "$@" 2>&1 >&3 | filter_stream >&2
}

run_with_filtered_output() {
  run_with_filtered_stderr "$@" 3>&1 | filter_stream >&5
}

exec 5>&1
outcome=$(run_with_filtered_output "$@" 4>&1)
case $outcome in
  *overflow*) printf '\n%s\n' "$overflow_message" >&2 && exit 1 ;;
  *) exit "${outcome:-1}" ;;
esac
