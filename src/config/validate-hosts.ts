import type { ConfigError } from './config-errors.ts';
import type { LabHost } from './lab.ts';
import type { LabSpec } from './schema/index.ts';
import { quoteForMessage } from './message-format.ts';
import { advise, labCommand } from '../model/hint.ts';

/**
 * Validates the host-related settings in lab.yaml.
 * @param hosts - empty if the hosts are not known yet
 */
export function* validateHostConfig(spec: LabSpec, hosts: readonly LabHost[]): Generator<ConfigError> {
  const names = hosts.map(({ name }) => name);
  yield* validateGuestPlacement(spec, names);
  yield* validateUserHosts(spec, names);
  if (names.length > 1 && !spec.image.shared) yield* validateUnsharedImages(spec);
}

const twoHostsHint = advise('to create two sandbox hosts, run: ', labCommand('up', '--hosts', '2'));

/** A guest must run on one of the lab's hosts and must not share a name with any of them. */
function* validateGuestPlacement({ guests }: LabSpec, hosts: readonly string[]): Generator<ConfigError> {
  const hint = hosts.length === 1 ? twoHostsHint : undefined;
  for (const [name, { host }] of Object.entries(guests)) {
    if (hosts.includes(name))
      yield { path: ['guests', name], at: 'key', message: 'a guest cannot have the same name as a host' };
    else if (host !== undefined && hosts.length > 0 && !hosts.includes(host))
      yield {
        path: ['guests', name, 'host'],
        message: `unknown host ${quoteForMessage(host)}; available hosts: ${hosts.join(', ')}`,
        hint,
      };
  }
}

/** `host` and `hosts` are mutually exclusive. A multi-host lab has one network, with one address per host. */
function* validateUserHosts(
  { host, hosts, network, otherNetworks }: LabSpec,
  names: readonly string[],
): Generator<ConfigError> {
  const at = 'key';
  if (host !== undefined && hosts !== undefined)
    yield { path: ['host'], at, message: 'cannot be combined with "hosts"; remove one of the two keys' };
  if (names.length < 2) return;
  if (otherNetworks.length > 0) yield { path: ['networks'], at, message: 'a multi-host lab supports only one network' };
  if (network.address !== undefined)
    yield {
      path: [...network.path, 'address'],
      message: 'cannot be set in a multi-host lab, because each host has its own address',
    };
}

/** With `image.shared: false`, hosts cannot read each other's images, so their guests cannot share one. */
function* validateUnsharedImages({ disks }: LabSpec): Generator<ConfigError> {
  const path = ['image', 'shared'];
  const files = Object.keys(disks).filter((name) => disks[name]?.device === undefined);
  if (files.length > 0) {
    const message = `must be true, because every host needs access to the shared disks (${files.join(', ')})`;
    yield { path, message, hint: 'to disable shared disks, set "disks" to {} in lab.yaml' };
  }
}
