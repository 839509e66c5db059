import { type LabOnHost, libvirtFromOthers, libvirtUri } from '../../../config/lab.ts';
import { usual } from '../fence-xvm.ts';

/**
 * The content of fence_virt.conf. The group lets the guests of the lab fence only each other. Without it,
 * they could fence every guest of the host. The host is in the group too, so that it can ask for the list of guests.
 */
export function fenceVirtConf(lab: LabOnHost): string {
  const { name, host, hosts, guests, network } = lab;
  const { key, address, port } = lab.fencing;
  const senders = ['127.0.0.1', ...(host.address ? [host.address] : []), ...guests.map((guest) => guest.address)];
  const group = [
    `name = "${name}";`,
    ...senders.map((from) => `ip = "${from}";`),
    // A request names the guest by its name or by its uuid.
    // fence_virtd compares either with the `uuid` lines, so both are there.
    ...guests.flatMap((guest) => [`uuid = "${guest.name}";`, `uuid = "${guest.uuid}";`]),
  ];
  // Every host gets each request, and answers it for any guest. So its fence_virtd must ask the libvirt of all hosts.
  const others = hosts.filter((other) => other.name !== host.name);
  const uris = [`uri = "${libvirtUri}";`, ...others.map((other, n) => `uri${n + 1} = "${libvirtFromOthers(other)}";`)];
  return `fence_virtd {
    listener = "multicast";
    backend = "libvirt";
}

listeners {
    multicast {
        key_file = "${key}";
        address = "${address}";
        family = "${address.includes(':') ? 'ipv6' : 'ipv4'}";
        port = "${port}";
        interface = "${network.bridge}";
    }
}

backends {
    libvirt {
        ${uris.join('\n        ')}
    }
}

groups {
    group {
        ${group.join('\n        ')}
    }
}
`;
}

/** What fence_virtd uses for settings that its configuration does not contain. */
const defaults = {
  uri: 'qemu:///system',
  address: usual.address,
  port: String(usual.port),
  family: 'ipv4',
  key_file: usual.key,
  hash: 'sha256',
  auth: 'sha256',
};

/** The settings of a fence_virt.conf, without its groups. */
export function settingsIn(text: string): ReadonlyMap<string, string> {
  const [settings = ''] = text.replace(/#.*$/gm, '').split(/^groups\b/m);
  const found = [...settings.matchAll(/(\w+)\s*=\s*"([^"]*)"/g)];
  return new Map([...Object.entries(defaults), ...found.map(([, name = '', value = '']) => [name, value] as const)]);
}
