import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { RealLab } from '../real-lab.ts';

/* The emulated fence devices and their failure modes. The tests share one lab. */

const lab = new RealLab('devices', '');

/** @param fencing - the value of `fencing` in lab.yaml */
async function upWith(fencing: string): Promise<void> {
  const guests = 'guests: [molly, frederick]\ndisks: {}';
  writeFileSync(
    join(lab.directory, 'lab.yaml'),
    `name: devices\nhypervisor: container\n${guests}\nfencing: ${fencing}`,
  );
  await lab.mustRun('up', '--yes');
}

const domainId = () => lab.sh('host', 'virsh domid frederick');

/** Reads the options of frederick's fence device from the CIB. */
async function readDeviceOptions(agent: string): Promise<Record<string, string>> {
  const device = `//primitive[@type="${agent}"][contains(@id, "frederick")]/instance_attributes`;
  const xml = await lab.sh('molly', `cibadmin --query --xpath '${device}'`);
  const pairs = [...xml.matchAll(/<nvpair [^>]*name="(\w+)" value="([^"]*)"/g)];
  return Object.fromEntries(pairs.map(([, name = '', value = '']) => [name, value]));
}

beforeAll(async () => {
  cpSync('examples/fence-agent', lab.directory, { recursive: true });
  await upWith('{ device: [ipmi, pdu, virsh, redfish] }');
});
afterAll(() => lab.mustRun('destroy', '--yes'));

test('a second lab up changes nothing', async () => {
  expect(await lab.mustRun('up')).toContain('nothing to do');
});

test('lab fence-test fails if a device cannot read the power state, and lab up repairs it', async () => {
  await lab.sh('host', 'rm /var/lib/cluster-lab/devices/ipmi/power');

  const { exitCode, all } = await lab.run('fence-test');

  await lab.mustRun('up');
  expect(all).toMatch(/cannot read \w+'s power state/);
  expect(exitCode).toBe(1);
});

test('a fence test fails if the device falsely reports success', async () => {
  await lab.mustRun('fault', 'device', 'frederick', 'lies');

  const { exitCode, all } = await lab.run('fence-test', '--real', 'frederick', '--yes');

  expect(all).toContain('the fence device reported success, but frederick kept running');
  expect(exitCode).toBe(1);
  await lab.mustRun('fault', 'end');
});

test('the cluster uses the next device if the first one fails', async () => {
  // Otherwise the cluster would notice the lost node and fence it again.
  await lab.sh('frederick', 'systemctl stop pacemaker corosync');
  await lab.mustRun('fault', 'device', 'frederick', 'locked');
  const before = await domainId();

  await lab.sh('molly', 'stonith_admin --reboot frederick -t 300');

  expect(await domainId()).not.toBe(before);
  await lab.mustRun('fault', 'end');
});

test.for(['fence_ipmilan', 'fence_apc_snmp', 'fence_virsh', 'fence_redfish'])(
  '%s reboots a guest using the options in the CIB',
  async (agent) => {
    const options = Object.entries(await readDeviceOptions(agent)).map(([name, value]) =>
      name === 'pcmk_host_map' ? `plug=${value.replace('frederick:', '')}` : `${name}=${value}`,
    );
    const input = [...options.filter((line) => !line.startsWith('pcmk_')), 'action=reboot'].join('\n');
    const before = await domainId();

    // This variable makes the agent leave timeouts to the fencer. snmpd caches a response for up to 30 s.
    await lab.sh('molly', `echo '${input}' | PCMK_service=pacemaker-fenced timeout 180 ${agent}`);

    expect([before, '-']).not.toContain(await domainId());
  },
);

const redfishRequest = (type: string) =>
  `python3 -c 'import requests, sys; requests.post(sys.argv[1], auth=("admin", sys.argv[2]), verify=False, ` +
  `json={"ResetType": "${type}"}).raise_for_status()' ` +
  'https://$ip/redfish/v1/Systems/1/Actions/ComputerSystem.Reset $password';
const ipmiRequest = (action: string) => `ipmitool -I lanplus -C 3 -N 20 -H $ip -U admin -P $password power ${action}`;
const pduRequest = (value: number) =>
  `snmpset -t 20 -v3 -l authNoPriv -u admin -a SHA -A $password $ip .1.3.6.1.4.1.318.1.1.12.3.3.1.1.4.2 i ${value}`;

/** Sends a request to one of frederick's devices, and returns whether the device accepted it. */
async function sendRequest(agent: string, request: string): Promise<boolean> {
  const { ip, password_script } = await readDeviceOptions(agent);
  const script = `ip=${ip} password=$(${password_script}); ${request} >&2 && echo accepted || echo rejected`;
  return (await lab.sh('molly', script)).endsWith('accepted');
}

test.for([
  ['fence_redfish', redfishRequest('GracefulShutdown'), redfishRequest('ForceRestart')],
  ['fence_ipmilan', ipmiRequest('soft'), ipmiRequest('reset')],
] as const)('the device for %s rejects an unsupported request and performs a reset', async ([agent, other, reset]) => {
  const before = await domainId();

  expect(await sendRequest(agent, other)).toBe(false);
  expect(await domainId()).toBe(before);

  expect(await sendRequest(agent, reset)).toBe(true);
  await expect.poll(domainId, { timeout: 120_000, interval: 1000 }).not.toBeOneOf([before, '-']);
});

test('the PDU rejects a reboot request, whose failure it could not report', async () => {
  const before = await domainId();

  expect(await sendRequest('fence_apc_snmp', pduRequest(3))).toBe(false);

  expect(await domainId()).toBe(before);
});

test('a Redfish ForceOn request leaves a running guest running', async () => {
  const before = await domainId();

  expect(await sendRequest('fence_redfish', redfishRequest('ForceOn'))).toBe(true);

  expect(await domainId()).toBe(before);
});

test('the agent in examples/fence-agent handles every device failure correctly', async () => {
  await upWith('{ device: redfish, agent: ./fence_mine }');

  await lab.mustRun('test', '--yes');

  const rows = readFileSync(join(lab.directory, 'lab-report/fence-agent.txt'), 'utf8').replaceAll(/ +/g, ' ');
  expect(rows).toBe(`device expected actual frederick
late succeeds succeeds restarted
slow succeeds succeeds restarted
stuck fails fails still running
stays-off succeeds succeeds off
dead fails fails still running
locked fails fails still running
mismatches: 0
`);
});
