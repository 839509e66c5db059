import { expect, test } from 'vitest';
import { libvirtClient } from '../../../../src/drivers/hypervisors/libvirt/connection.ts';
import { libvirtBaseDriver } from '../../../../src/drivers/hypervisors/libvirt/driver.ts';
import { parseDomainXml } from '../../../../src/formats/domain-facts.ts';
import type { HostReader } from '../../../../src/model/host.ts';
import { lab } from '../../../simulator/world.ts';

/** Fakes a host with this virsh output for `list --all --managed-save; list --all --uuid; list --all --name`. */
const createFakeHost = (stdout: string) =>
  ({ read: async () => ({ code: 0, stdout, stderr: '' }) }) as unknown as HostReader;

test('domain names may contain spaces', async () => {
  const states = await libvirtClient.readStates(
    createFakeHost(` Id   Name                  State
--------------------------------------
 1    Windows Server 2019   running
 2    the web  running      paused
 3    dying                 shut off
 -    molly                 saved
 -    molly old             shut off
 -    shut off              shut off

6c0f7a0e-1111-4222-8333-444444444444
`),
  );

  expect([...states]).toEqual([
    ['Windows Server 2019', 'running'],
    ['the web  running', 'paused'],
    ['dying', 'dying'],
    ['molly', 'saved'],
    ['molly old', 'shut off'],
    ['shut off', 'shut off'],
  ]);
});

test('distinguishes a saved domain from one that is shut off', async () => {
  const reason = (name: string, n: number) => `Domain: '${name}'\n  state.state=5\n  state.reason=${n}\n\n`;
  const list = ` Id   Name    State
-----------------------
 -    ann     shut off
 -    bob     shut off
 -    molly   saved
`;
  const states = await libvirtClient.readStates(
    createFakeHost(reason('ann', 5) + reason('bob', 1) + reason('molly', 5) + list),
  );
  expect([...states.values()]).toEqual(['saved to a file', 'shut off', 'saved']);
});

test('handles the single space that libvirt before 5.0 prints after a long name', async () => {
  const states = await libvirtClient.readStates(
    createFakeHost(` Id    Name                           State
----------------------------------------------------
 -     a-copy-of-the-web-server-of-2019 shut off
 7     molly                          in shutdown
`),
  );

  expect([...states.values()]).toEqual(['shut off', 'in shutdown']);
});

test('does not confuse a running guest with a name that differs only in whitespace or resembles a row', async () => {
  const uuids = [1, 2, 3, 4].map((n) => `6c0f7a0e-1111-4222-8333-44444444444${n}\n`).join('');
  const table = ` Id   Name             State
-------------------------------
 1    ann              running
 -     ann             paused
 -    - ann shut off   shut off
 -    ann              shut off
`;
  const states = await libvirtClient.readStates(
    createFakeHost(`${table}\n${uuids}\nann\n ann\n- ann shut off\nann \n\n`),
  );
  expect([...states]).toEqual([
    ['ann', 'running'],
    [' ann', 'paused'],
    ['- ann shut off', 'shut off'],
    ['ann ', 'shut off'],
  ]);
});

test.each(['ann ', ' ann', 'ann\u00a0'])('the name %j in domain XML does not match ann', (name) => {
  expect(parseDomainXml(`<domain><name>${name}</name></domain>`).name).toBe(name);
});

const uuids = [1, 2].map((n) => `6c0f7a0e-1111-4222-8333-44444444444${n}`);

/** Fakes a host that lists two domains, and prints `dumps` when asked for their XML. */
const createHostWithDumps = (dumps: string) =>
  ({
    name: 'dom0',
    stat: async () => undefined,
    read: async (argv: readonly string[]) => {
      const list = ` Id   Name   State\n-----\n 1    a   running\n 2    b   running\n\n${uuids.join('\n')}\n\na\nb\n\n`;
      return { code: 0, stdout: argv.join().includes('dumpxml') ? dumps : list, stderr: '' };
    },
  }) as unknown as HostReader;

const renderDomain = (n: number, content = '') =>
  `<domain type='kvm'>\n  <name>${'ab'.charAt(n)}</name>\n  <uuid>${uuids[n] ?? ''}</uuid>\n${content}</domain>`;

test.each([
  '<domain>corp.example</domain>',
  '\n<domain a="1">corp\n</domain>\n\n',
  "<!--\n</domain>\n\n<domain type='x'>\n--><![CDATA[\n</domain>\n]]>",
])('a domain whose metadata contains %j is read whole', async (content) => {
  const dumps = [renderDomain(0, `<metadata><i xmlns="urn:example">${content}</i></metadata>\n`), renderDomain(1)];

  const definitions = await libvirtClient.readDefinitions(createHostWithDumps(dumps.join('\n\n')));

  expect([...definitions.values()].map(({ xml }) => xml)).toEqual(dumps);
});

test.each([
  ['cut short', renderDomain(0) + renderDomain(1).slice(0, -5)],
  ['only mentioned by another', renderDomain(0, `<title>${uuids[1] ?? ''}</title>`)],
])('it is an error if a domain is %s', async (_, dumps) => {
  await expect(libvirtClient.readDefinitions(createHostWithDumps(dumps))).rejects.toMatchObject({
    exitCode: 1,
    message: expect.stringContaining('virsh dumpxml did not return all domains'),
  });
});

test('a NIC without a host device does not take the name of the next device', async () => {
  const nics = "<interface type='bridge'><target dev='vnet0'/></interface><interface type='user'></interface>";
  const devices = `<devices>${nics}<disk><target dev='vda'/></disk></devices>`;

  const found = await libvirtBaseDriver.readNics(createHostWithDumps(renderDomain(0, devices) + renderDomain(1)));

  expect(found.get('a')).toEqual(['vnet0']);
});

test.each([
  "<devices><disk><source file='/guests/molly.img'/></disk></devices>",
  "<devices><disk><source file='/guests//./molly.img'/></disk></devices>",
  "<devices><disk><backingStore><source file='/guests/molly.img'/></backingStore></disk></devices>",
  '<os><kernel>/guests/molly.img</kernel></os>',
  "<qemu:commandline><qemu:arg value='if=none,file=/guests/molly.img,format=raw'/></qemu:commandline>",
])('another domain uses the file in %s', async (content) => {
  const host = createHostWithDumps(renderDomain(0, content) + renderDomain(1, '<title>/guests/molly.img.old</title>'));

  const users = await libvirtBaseDriver.readOtherDomainsUsing(host, lab, ['/guests/molly.img']);

  expect([...users]).toEqual([['/guests/molly.img', ['a']]]);
});
