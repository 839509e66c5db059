import { expect, test } from 'vitest';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import type { FaultRequest } from '../../../src/experiment/faults/fault.ts';
import { listGuestNics } from '../../../src/config/networks.ts';
import { getFaultByName } from '../../../src/experiment/faults/all.ts';

const lab = parseLab('guests: {a: {}, b: {}, c: {}, d: {}}\nnetworks: {main: {}, ring: {}}', 'lab.yaml');

/** Returns the directions, such as `a>b`, in which the nft(8) rules drop packets on a network. */
function listDroppedDirections(
  network: string,
  args: readonly string[],
  options: FaultRequest['options'] = {},
): string {
  const [, table = ''] = getFaultByName('cut').buildCommands({ lab, id: 'cut-a', args, options }).inject;
  const rules = [...table.matchAll(/ether saddr \{(.*?)\} ether daddr \{(.*?)\} counter drop;/g)];
  const guestsIn = (macs: string) =>
    lab.guests.filter((guest) =>
      listGuestNics(lab, guest).some((nic) => nic.network.name === network && macs.includes(nic.mac)),
    );
  const directions = rules.flatMap(([, senders = '', receivers = '']) =>
    guestsIn(senders).flatMap((from) => guestsIn(receivers).map((to) => `${from.name}>${to.name}`)),
  );
  return directions.sort().join(' ');
}

test.each([
  [['a', 'b'], 'a>b b>a'],
  [['a,b', 'c'], 'a>c b>c c>a c>b'],
  [['a'], 'a>b a>c a>d b>a c>a d>a'],
])('cut %j drops packets in both directions on every network', (args, dropped) => {
  expect(listDroppedDirections('main', args)).toBe(dropped);
  expect(listDroppedDirections('ring', args)).toBe(dropped);
});

test('with --one-way, the second group can still send to the first', () => {
  expect(listDroppedDirections('main', ['a,b', 'c'], { oneWay: true })).toBe('a>c b>c');
});

test('with --one-way, ARP passes because the second group needs the replies in order to send', () => {
  const [, table = ''] = getFaultByName('cut').buildCommands({
    lab,
    id: 'cut-a',
    args: ['a', 'b'],
    options: { oneWay: true },
  }).inject;

  expect(table).toMatch(/; ether type != arp ether saddr [^;]* drop; \}/);
});

test('with --network, the other network still works', () => {
  expect(listDroppedDirections('ring', ['a', 'b'], { network: 'ring' })).toBe('a>b b>a');
  expect(listDroppedDirections('main', ['a', 'b'], { network: 'ring' })).toBe('');
});

test('multicast and packets with a virtual MAC address do not pass between the groups’ ports', () => {
  const ports = new Map(['a', 'b', 'c'].map((name) => [name, [`${name}-main`, `${name}-ring`]]));
  const [, table = ''] = getFaultByName('cut').buildCommands({
    lab,
    id: 'cut-a',
    args: ['a'],
    options: { network: 'ring' },
    ports,
  }).inject;

  const portRules = [...table.matchAll(/iifname (\{[^}]*\})[^;]* oifname (\{[^}]*\})/g)];
  expect(portRules.map(([, from, to]) => [from, to])).toEqual([
    ['{ "a-ring" }', '{ "b-ring", "c-ring" }'],
    ['{ "b-ring", "c-ring" }', '{ "a-ring" }'],
  ]);
});

test('rejects a cut with all guests on one side', () => {
  expect(() => listDroppedDirections('main', ['a,b,c,d'])).toThrow(
    'there are no other guests in lolcats to isolate this group from',
  );
});
