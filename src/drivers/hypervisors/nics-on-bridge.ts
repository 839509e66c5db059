import type { LabOnHost } from '../../config/lab.ts';
import {
  brokenResult,
  type DoctorCheck,
  createDoctorCheck,
  createCommandFix,
  okResult,
  joinNames,
  unknownResult,
} from '../checks/check.ts';
import type { HostReader } from '../../model/host.ts';
import type { HypervisorDriver } from './hypervisor-driver.ts';
import { labRestart } from '../../model/hint.ts';

/** The NICs that each running domain was started with, by domain name. */
type Definitions = ReadonlyMap<string, { readonly interfaces: readonly { mac: string; bridge: string }[] }>;

/** Checks that each running guest's first NIC is attached to the lab's bridge. */
export const nicsOnBridgeCheck = (
  lab: LabOnHost,
  { readNics }: Pick<HypervisorDriver, 'readNics'>,
  readDefinitions: (host: HostReader) => Promise<Definitions>,
): DoctorCheck =>
  createDoctorCheck('interfaces', lab, async ({ host }) => {
    const { bridge } = lab.network;
    const [definitions, running, ports, devices] = await Promise.all([
      readDefinitions(host),
      readNics(host),
      host.list(`/sys/class/net/${bridge}/brif`),
      host.list('/sys/class/net'),
    ]);
    const alive = lab.guests.filter(({ name }) => running.has(name));
    for (const { name, mac } of alive) {
      const interfaces = definitions.get(name)?.interfaces;
      // If the toolstack has no details for the domain, assume that it is on the right bridge.
      const nic = interfaces ? interfaces.find((candidate) => candidate.mac === mac.toLowerCase()) : { bridge };
      if (nic?.bridge !== bridge) {
        const message = nic
          ? `${name} was started with its NIC on ${nic.bridge} instead of ${bridge}`
          : `${name} has no NIC with MAC address ${mac}`;
        const fix = {
          message: 'restart the guests to apply the network settings in lab.yaml',
          command: labRestart,
        };
        return brokenResult(message, { name: 'nic-on-wrong-bridge', message, fix });
      }
      const port = running.get(name)?.[0] ?? '';
      // `vifname` gives a Xen guest's interface a host-side name that lab does not know, so such NICs are skipped.
      if (ports && devices?.includes(port) && !ports.includes(port)) {
        const fix = createCommandFix('attach the interface to the bridge', host.name, [
          'ip',
          'link',
          'set',
          'dev',
          port,
          'master',
          bridge,
        ]);
        const message = `${name}'s interface ${port} is not attached to ${bridge}`;
        return brokenResult(message, { name: 'nic-on-wrong-bridge', message, fix });
      }
    }
    if (alive.length === 0) return unknownResult('no guests are running');
    return okResult(`${joinNames(alive)} on ${bridge}`, 'fence requests can reach the bridge');
  });
