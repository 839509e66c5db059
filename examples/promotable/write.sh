#!/bin/bash
# Sends its argument to the guests, in a random order, until the primary answers.
# shellcheck disable=SC2086 # Spaces separate the guests.
for guest in $(shuf -e $LAB_GUESTS); do
  { echo "$1" >&3 && read -r -t 2 answer <&3; } 2> /dev/null 3<> "/dev/tcp/$guest/7001" && echo "$answer" && exit
done
echo 'no primary answered'
exit 1
