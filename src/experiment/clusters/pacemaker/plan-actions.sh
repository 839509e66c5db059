#!/bin/sh
# Usage: plan-actions.sh < CIB
# Prints the transition graphs with which the scheduler would start, promote and stop every resource (crm_simulate(8)).
# The CIB has the promotion scores and stop-all-resources under names that start with "lab-later-".
set -e
directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT
cd "$directory"
cat > state.xml

# Usage: simulate SED_SCRIPT
simulate() {
  sed "$1" state.xml > input.xml
  rm -f graph.xml
  # crm_simulate exits with 1 if it cannot carry out the whole graph. It has saved the graph by then.
  crm_simulate --xml-file=input.xml --simulate --quiet --save-graph=graph.xml --save-output=state.xml >&2 ||
    [ -s graph.xml ]
  sed '/^<?xml /d' graph.xml
}

echo '<graphs>'
simulate ''
if grep -q ' name="lab-later-master-' state.xml; then
  simulate 's/ name="lab-later-master-/ name="master-/g'
fi
simulate 's/ name="lab-later-stop-all-resources"/ name="stop-all-resources"/'
echo '</graphs>'
