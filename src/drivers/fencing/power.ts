/** How an emulated device can misbehave, as devices in the field do. */
export const misbehaviour = {
  late: 'each answer comes 3 s late',
  slow: 'the guest goes off only after 10 s',
  stuck: 'the device accepts "off", and does nothing',
  lies: 'the device says that the guest is off, although it runs',
  'stays-off': 'the guest goes off, and never on again',
  dead: 'nobody answers',
  locked: 'the device has another password',
} as const;

/**
 * The shell script with which all emulated devices read and switch a guest: `power GUEST status|on|off`. The file FAULTS/GUEST contains the
 * kind of misbehaviour. While GUEST.claims-off exists, a device that lies says that the guest is off. `dead` and `locked` are handled where
 * the devices start (emulated.ts).
 * A guest without a fault has no such file, so the script drops the error of `read`.
 */
export const power = `guest=$1 asked=$2 claim=$FAULTS/$1.claims-off
read -r fault 2> /dev/null < "$FAULTS/$guest"
domain=$(virsh domstate "$guest") || exit
case $domain in 'shut off' | crashed) now=off ;; *) now=on ;; esac
[ "$fault" != late ] || sleep 3
case $fault:$asked in
  lies:off) touch "$claim"; exit ;;
  lies:on) rm -f "$claim"; exit ;;
  lies:status) [ ! -e "$claim" ] || now=off ;;
  stuck:off | stays-off:on) exit ;;
  slow:off) sleep 10 ;;
esac
case $asked:$now in
  status:*) echo $now ;;
  on:off) virsh --quiet start "$guest" ;;
  off:on) virsh --quiet destroy "$guest" ;;
esac
`;
