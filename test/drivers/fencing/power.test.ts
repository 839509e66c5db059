import { describe, expect, test } from 'vitest';
import { definePowerStateTests, fencingScriptsPath, runFenceDeviceScript } from './fence-device.ts';

describe.each([
  ['ipmi', `sh ${fencingScriptsPath}/ipmi/chassis.sh molly get power`, 'power:1', 'power:0'],
  ['pdu', `sh ${fencingScriptsPath}/pdu/outlets.sh -g .1.3.6.1.4.1.318.1.1.12.3.5.1.1.4.1`, 'integer\n1', 'integer\n2'],
  ['virsh', `echo virsh domstate molly | sh ${fencingScriptsPath}/virsh/shell.sh`, 'running', 'shut off'],
])('%s reports "off" only if libvirt does', (_, command, on, off) => definePowerStateTests(command, on, off));

test.each([
  ['frederick', '--quiet destroy frederick\n'],
  ['mail', 'error: mail is not a guest in this lab\n'],
  ['*', 'error: * is not a guest in this lab\n'],
])('a guest can control power only within its lab: %s', (name, expected) => {
  const virsh = '[ "$1" = domstate ] && echo running || echo "$*" >&2';
  expect(
    runFenceDeviceScript(`echo 'virsh destroy ${name}' | sh ${fencingScriptsPath}/virsh/shell.sh`, virsh).stderr,
  ).toBe(expected);
});

test.each([
  ['reset', '--quiet destroy molly\n--quiet start molly\n'],
  ['shutdown', 'error: unsupported command: shutdown\n'],
])('the virsh device either performs or rejects a command: %s', (command, expected) => {
  const virsh = `case $1 in
    domstate) [ -e "$ROOT/off" ] && echo shut off || echo running ;;
    *) touch "$ROOT/off"; echo "$*" >&2 ;;
  esac`;

  const result = runFenceDeviceScript(`echo virsh ${command} molly | sh ${fencingScriptsPath}/virsh/shell.sh`, virsh);

  expect(result.stderr).toBe(expected);
});
