#!/bin/sh
# A function for the scripts that run the user's resource script, which source this file. They log the commands that
# ran, failed or were skipped, and script-log.ts judges the log afterwards.

# Usage: lab_log KIND EXIT_CODE COMMAND < ERROR_OUTPUT
# Appends KIND:LINE:EXIT_CODE:COMMAND:ERROR_OUTPUT. LINE is the current line of the user's script (LAB_LINE). The last
# two fields are base64-encoded, and ERROR_OUTPUT is cut to its last 64 KiB.
lab_log() {
  echo "$1:${LAB_LINE:-0}:$2:$(printf %s "$3" | base64 -w 0):$(tail -c 65536 | base64 -w 0)" >> /run/lab-resources/log
}
