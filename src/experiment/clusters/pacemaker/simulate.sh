#!/bin/sh
# Usage: simulate.sh [FAILURE_OPTION...] < CIB
# Prints, as XML, the state that the cluster would reach after the failures (crm_simulate(8)).
# The failures are injected in a separate run, because Pacemaker 3.0.0 omits the result from its XML output if the
# same run has --node-fail, --node-down or --op-inject.
set -e
failed=$(mktemp)
trap 'rm -f "$failed"' EXIT
crm_simulate --xml-pipe --quiet --save-input="$failed" "$@" > /dev/null
crm_simulate --xml-file="$failed" --simulate --output-as=xml
