#!/bin/bash
# Lets the fence device of frederick misbehave in each way, and lets the cluster fence him.
# Success must mean that he was really off.
domain() { lab sandbox ssh -- virsh domid frederick; }

compare() {
  wrong=0
  printf '%-12s %-14s %-14s %s\n' device 'a good agent' yours frederick
  while read -r how good <&3; do
    before=$(domain)
    lab fault device frederick "$how" > /dev/null
    ssh molly stonith_admin --reboot frederick -t 200 2> /dev/null && yours=succeeds || yours=fails
    after=$(domain)
    lab fault end > /dev/null
    lab sandbox ssh -- virsh --quiet start frederick 2> /dev/null
    case $after in "$before") really='runs on' ;; -) really='is off' ;; *) really='restarted' ;; esac
    printf '%-12s %-14s %-14s %s\n' "$how" "$good" "$yours" "$really"
    [ "$yours" = "$good" ] || wrong=$((wrong + 1))
  done 3<< 'END'
late succeeds
slow succeeds
stuck fails
stays-off succeeds
dead fails
locked fails
END
  echo "wrong answers: $wrong"
  return "$wrong"
}

# Otherwise the cluster would fence frederick again while he is off.
ssh frederick systemctl stop pacemaker corosync
mkdir -p lab-report
compare | tee lab-report/fence-agent.txt
exit "${PIPESTATUS[0]}"
