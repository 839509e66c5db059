#!/bin/sh
# Stands in for npm, npx and apt-get. Logs its command line to $CALLS, and reports two tests if asked for a report.
# If the command line contains $MATCH, it misbehaves as $OUTCOME says.
line="${0##*/} $*"
echo "$line" >> "$CALLS"
passed=2 failed=0
case $line:$OUTCOME in
  *"$MATCH"*:crash) exit 1 ;;
  *"$MATCH"*:hang) echo "hanging as $$" && exec sleep 600 ;;
  *"$MATCH"*:no-tests) passed=0 ;;
  *"$MATCH"*:failed-test) passed=1 failed=1 ;;
esac
case $line in
  *--outputFile.json=*)
    echo "{\"numPassedTests\": $passed, \"numFailedTests\": $failed, \"testResults\": []}" > "${line##*=}" ;;
esac
exit "$failed"
