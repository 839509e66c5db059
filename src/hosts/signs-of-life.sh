#!/bin/sh
# Usage: signs-of-life.sh
# Prints a line each second for lock.sh, until stdin ends. The kernel closes stdin when lab ends, also after SIGKILL.
# timeout(1) ends with 124 when the second is over.
while timeout 1 cat; [ $? = 124 ]; do
  echo alive
done
