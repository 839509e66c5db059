import { v5 } from 'uuid';
import { getHostAddressOrDefault, type Lab } from '../../../config/lab.ts';
import { type Change, command, decodeText } from '../../../model/change.ts';
import { RefusedError } from '../../../model/errors.ts';
import type { HostReader } from '../../../model/host.ts';
import { task } from '../../../steps/task.ts';
import { flatMapAsync } from '../../../util/async-arrays.ts';
import type { HypervisorDriver } from '../hypervisor-driver.ts';
import { libvirtClient } from '../libvirt/connection.ts';
import { advise, labRestart } from '../../../model/hint.ts';

/**
 * Network UUIDs are derived from the name and this namespace. They must be stable, because libvirt refuses to
 * redefine a network with a different UUID.
 */
const networkUuidNamespace = '5f9d5d0e-6d5c-4f0e-9a53-8b1f0f6f2c11';

/** Creates a libvirt network with a bridge. libvirt also provides DNS and NAT for the guests on it. */
export const ensureLibvirtBridge: NonNullable<HypervisorDriver['ensureBridge']> = (lab, network) => {
  const { bridge, made, prefix } = network;
  // These tags are left unclosed so that they also match the existing network XML, where libvirt adds attributes.
  const forward = "<forward mode='nat'";
  const ip = `<ip address='${getHostAddressOrDefault(lab, network)}' prefix='${prefix}'`;
  const xml = `<network>
  <name>${bridge}</name>
  <uuid>${v5(bridge, networkUuidNamespace)}</uuid>
${made?.internet ? `  ${forward}/>\n` : ''}  <bridge name='${bridge}' stp='off' delay='0'/>
  ${ip}/>
</network>
`;
  return task({ title: `Create bridge ${bridge}` }, async ({ host }) => {
    const [ports, { stdout: found }] = await Promise.all([
      host.list(`/sys/class/net/${bridge}/brif`),
      host.read(libvirtClient.virshArgv('net-dumpxml', bridge)),
    ]);
    if (ports && found.includes(ip) && found.includes(forward) === made?.internet) return [];
    // libvirt names running guests' interfaces vnet0, vnet1 and so on.
    if (ports?.some((port) => port.startsWith('vnet')))
      throw new RefusedError(
        `cannot reconfigure ${bridge} while guests are using it`,
        advise('to stop the guests and apply the change, run: ', labRestart),
      );
    const creates = `the bridge ${bridge}`;
    return [
      ...(ports ? [command(libvirtClient.virshArgv('net-destroy', bridge))] : []),
      command(libvirtClient.virshArgv('net-define', '/dev/stdin'), { input: xml, creates }),
      command(libvirtClient.virshArgv('net-autostart', bridge), { creates }),
      // This creates the bridge. It must come last, because the next run takes the bridge to mean setup is
      // complete.
      command(libvirtClient.virshArgv('net-start', bridge), { creates }),
    ];
  });
};

/** Where libvirt stores its network definitions. Listing it is much cheaper than calling virsh. */
const networksDirectory = '/etc/libvirt/qemu/networks';

/** Implements `planFormerBridgeRemoval`. A sandbox has only one lab, whose networks are recognised by their UUIDs. */
export async function planFormerLibvirtBridgeRemoval(host: HostReader, lab: Lab): Promise<readonly Change[]> {
  const files = lab.ownsHosts ? ((await host.list(networksDirectory)) ?? []) : [];
  const former = files
    .flatMap((file) => /^(.+)\.xml$/.exec(file)?.[1] ?? [])
    .filter((name) => !lab.networks.some(({ bridge }) => bridge === name));
  return flatMapAsync(former, async (bridge) => {
    const [xml, ports] = await Promise.all([
      host.readFile(`${networksDirectory}/${bridge}.xml`),
      host.list(`/sys/class/net/${bridge}/brif`),
    ]);
    const isInUse = ports?.some((port) => port.startsWith('vnet'));
    if (isInUse || !decodeText(xml)?.includes(v5(bridge, networkUuidNamespace))) return [];
    const stops = `the bridge ${bridge}`;
    const verbs = ports ? ['net-destroy', 'net-undefine'] : ['net-undefine'];
    return verbs.map((verb) => command(libvirtClient.virshArgv(verb, bridge), { stops }));
  });
}
