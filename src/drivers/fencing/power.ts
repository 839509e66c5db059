/** How an emulated device can misbehave, as devices in the field do. power.sh and start-devices.sh play these. */
export const misbehaviour = {
  late: 'each answer comes 3 s late',
  slow: 'the guest goes off only after 10 s',
  stuck: 'the device accepts "off", and does nothing',
  lies: 'the device says that the guest is off, although it runs',
  'stays-off': 'the guest goes off, and never on again',
  dead: 'nobody answers',
  locked: 'the device has another password',
} as const;
