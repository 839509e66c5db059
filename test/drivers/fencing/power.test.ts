import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { fakeHost } from '../hypervisors/fake-host.ts';

const scripts = 'src/drivers/fencing';

/** Gives one request to the handler of bmc.py. Mocks replace the server, because only root may use its port. */
const askRedfish = `
import http.server, runpy, ssl
from unittest.mock import Mock
http.server.ThreadingHTTPServer = ssl.SSLContext = Mock()
bmc = runpy.run_path("${scripts}/redfish/bmc.py")
handler = object.__new__(bmc["Handler"])
handler.path, handler.headers = bmc["system"], {"Authorization": "Basic " + bmc["password"]}
handler.answer = lambda code, body: print(body["PowerState"])
handler.do_GET()`;

/** Runs a command with the variables of molly's device. @param virsh a line of sh that stands for virsh(1) */
function onDevice(command: string, virsh: string) {
  const host = fakeHost({ virsh, stty: 'true' });
  host.write('/power', readFileSync(`${scripts}/power.sh`, 'utf8'));
  const variables = 'HERE="$ROOT" FAULTS="$ROOT" GUESTS="1=molly 2=frederick" GUEST=molly ADDRESS= PASSWORD=';
  const { status, stderr } = host.run(['sh', '-c', `export ${variables}; ${command} > "$ROOT/answer"`]);
  return { status, stderr, answer: host.read('/answer') };
}

describe.each([
  ['ipmi', `sh ${scripts}/ipmi/chassis.sh molly get power`, 'power:1', 'power:0'],
  ['pdu', `sh ${scripts}/pdu/outlets.sh -g .1.3.6.1.4.1.318.1.1.12.3.5.1.1.4.1`, 'integer\n1', 'integer\n2'],
  ['virsh', `echo virsh domstate molly | sh ${scripts}/virsh/shell.sh`, 'running', 'shut off'],
  ['redfish', `python3 -c '${askRedfish}'`, 'On', 'Off'],
])('%s says "off" only if libvirt says so', (_, command, on, off) => {
  test.each([
    ['the guest is off', 'echo shut off', off],
    ['the guest runs', 'echo running', on],
    ['libvirtd is down', 'exit 1', on],
    ['virsh prints nothing', 'true', on],
  ])('%s', { tags: command.startsWith('python3') ? ['system'] : [] }, (_, virsh, answer) => {
    expect(onDevice(command, virsh)).toMatchObject({ status: 0, answer: expect.stringContaining(`${answer}\n`) });
  });
});

test.each([
  ['frederick', '--quiet destroy frederick\n'],
  ['mail', 'error: mail is no guest of this lab\n'],
  ['*', 'error: * is no guest of this lab\n'],
])('a guest can switch only the guests of its lab: %s', (name, printed) => {
  const virsh = '[ "$1" = domstate ] && echo running || echo "$*" >&2';
  expect(onDevice(`echo 'virsh destroy ${name}' | sh ${scripts}/virsh/shell.sh`, virsh).stderr).toBe(printed);
});
