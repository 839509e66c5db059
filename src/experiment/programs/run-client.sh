#!/bin/sh
# Usage: run-client PROGRAM [ARGUMENT…]
# Runs a program in the same environment as lab runs a client. test-environment.ts installs this script next to the
# file `run-client.values`, which sets:
#   wrapper   the command that enters that environment, quoted for the shell
wrapper=''
# shellcheck source=/dev/null
. "$0.values"
eval "exec $wrapper \"\$@\""
