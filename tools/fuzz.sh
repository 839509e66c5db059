#!/usr/bin/env bash
# Usage: npm run fuzz [-- [--containers] [ROUNDS]]
# Repeats the random tests, each time with a new seed. Stops at the first failure. By default, it runs those that
# need no guests. With --containers, it runs command sequences on real containers instead.
set -eu
tests=(
  --project fast --project integration --project interruptions --project kill-points --project dom0-sequences
  test/fuzz config/hostile interruptions/host-failures interruptions/kill-points interruptions/destroy test/sequences
  verdict/availability-properties verdict/client-properties formats/xl-parser pacemaker/generated-cibs
)
if [ "${1:-}" = --containers ]; then
  tests=(--project sequences containers/sequences.test --testNamePattern 'keeps every invariant')
  shift
fi
for round in $(seq "${1:-100}"); do
  export LAB_SEED=$((RANDOM * 32768 + RANDOM))
  echo "== round $round, LAB_SEED=$LAB_SEED"
  npx vitest run "${tests[@]}"
done
