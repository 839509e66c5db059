import { expect, test } from 'vitest';
import { scopeLabToHost } from '../../../../src/config/lab.ts';
import { getDrivers } from '../../../../src/drivers/index.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';
import type { CommandChange } from '../../../../src/model/change.ts';
import type { HostReader } from '../../../../src/model/host.ts';
import type { HostReaders, Task } from '../../../../src/model/step.ts';

/** `virsh net-dumpxml` output for the network that lab creates. */
const networkXml =
  "<network><forward mode='nat'><nat/></forward><ip address='192.168.77.1' prefix='24'></ip></network>\n";

/**
 * Returns the commands that `lab up` runs to create the bridge.
 * @param ports - the attached interfaces, or undefined if the bridge does not exist
 */
async function planBridgeCommands(
  ports: readonly string[] | undefined,
  network = networkXml,
): Promise<readonly string[]> {
  const lab = parseLab('hypervisor: kvm\nguests: {molly: {}}\n', 'lab.yaml');
  const host = { list: async () => ports, read: async () => ({ stdout: network }) } as unknown as HostReader;
  const step = getDrivers(lab).hypervisor.ensureBridge?.(scopeLabToHost(lab), lab.network) as Task;
  const changes = await step.plan({ host } as HostReaders);
  return changes.map((change) => /net-\w+/.exec((change as CommandChange).argv.join(' '))?.[0] ?? '');
}

const createCommands = ['net-define', 'net-autostart', 'net-start'];

test.each([
  ['nothing if the bridge is up to date', ['vnet0'], networkXml, []],
  ['the network if there is no bridge', undefined, '', createCommands],
  ['the network if it was stopped manually', undefined, networkXml, createCommands],
  [
    'a new network if the address in lab.yaml has changed',
    ['to-host2'],
    networkXml.replace('.77.1', '.77.9'),
    ['net-destroy', ...createCommands],
  ],
  [
    'a new network if lab.yaml now enables internet access',
    [],
    networkXml.replace('nat', 'open'),
    ['net-destroy', ...createCommands],
  ],
])('lab up creates %s', async (_, ports, network, commands) => {
  expect(await planBridgeCommands(ports, network)).toEqual(commands);
});

test('lab up does not remove a bridge that running guests are using', async () => {
  await expect(planBridgeCommands(['vnet0'], networkXml.replace('.77.1', '.77.9'))).rejects.toMatchObject({
    message: 'cannot reconfigure lab-c0a84d00 while guests are using it',
    hint: expect.stringContaining('lab down'),
  });
});
