import { expect, test } from 'vitest';
import { detectAddressConflict } from '../../../src/drivers/checks/addresses.ts';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import type { HostReaders } from '../../../src/model/step.ts';

const lab = parseLab('guests: {molly: {}}\nnetwork: {bridge: br0, subnet: 10.9.8.0/24}', 'lab.yaml');
const mac = lab.guests[0]?.mac;

/** Checks molly's address, 10.9.8.11, on a host with the given ARP entry. */
async function checkAddress({ entry = '', hostAddress = '10.9.8.1', respondsToPing = false, isGuestRunning = false }) {
  const read = async (argv: readonly string[]) => ({
    code: argv[0] === 'ping' && !respondsToPing ? 1 : 0,
    stdout: argv.includes('neigh')
      ? entry && `10.9.8.11 dev br0 ${entry} \n`
      : `2: br0    inet ${hostAddress}/24 brd 10.9.8.255\n`,
    stderr: '',
  });
  return detectAddressConflict(
    { host: { name: 'host', read } } as unknown as HostReaders,
    lab,
    async () => isGuestRunning,
  );
}

test.each([
  ['a printer', { entry: 'lladdr 86:62:00:00:00:01 REACHABLE', respondsToPing: true }],
  ['a Windows machine that ignores pings', { entry: 'lladdr 86:62:00:00:00:01 REACHABLE' }],
  ['a machine already in the ARP cache', { entry: 'lladdr 86:62:00:00:00:01 DELAY', respondsToPing: true }],
  ['the host itself', { hostAddress: '10.9.8.11' }],
  ['a colleague’s molly on another host', { entry: `lladdr ${mac} REACHABLE`, respondsToPing: true }],
])('a stopped guest’s address is in use: %s', async (_, state) => {
  expect(await checkAddress(state)).toMatchObject({
    hint: expect.stringContaining('set guests.molly.address in lab.yaml'),
  });
});

test.each([
  ['nothing responds', { entry: 'FAILED' }],
  ['the host has no ARP entry', {}],
  ['the ARP entry is left over from the guest', { entry: `lladdr ${mac} REACHABLE` }],
  ['the ARP entry is left over from another machine', { entry: 'lladdr 86:62:00:00:00:01 DELAY' }],
  ['the guest is running', { entry: 'lladdr 86:62:00:00:00:01 REACHABLE', respondsToPing: true, isGuestRunning: true }],
])('the address is free: %s', async (_, state) => {
  expect(await checkAddress(state)).toBeUndefined();
});
