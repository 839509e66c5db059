import { children, element } from '../../../formats/xml.ts';
import { beside } from '../../../config/decide.ts';
import type { Guest } from '../../../config/lab.ts';
import type { Argv, HostName } from '../../../model/host.ts';
import { sh } from '../../../model/sh.ts';
import { configuration, configurationOf, primitive } from '../../clusters/pacemaker/cib.ts';
import { libvirtOfKvm as libvirt } from '../libvirt/connection.ts';
import moveHomeScript from './move-home.sh';

/**
 * The libvirt XML from which the cluster of the hosts starts a guest.
 * It lies beside the default image: /guests/molly.img.xml.
 */
export const xmlPath = ({ name, image }: Pick<Guest, 'name' | 'image'>) => beside(image.path, `${name}.img.xml`);

const homePrefix = 'home-of-';

/**
 * The rule that gives a guest its home: the host on which it starts. After a failure, the guest stays on another host
 * until `lab up` moves it back, because the score is lower than the guest's resource-stickiness.
 */
const homeRule = (guest: string, host: HostName, score = 50) =>
  element('rsc_location', { id: `${homePrefix}${guest}`, rsc: guest, node: host, score });

/**
 * The resource that runs a guest, with lab's own agent (virtual-domain.sh).
 * An emulated guest on a busy host needs a minute to shut down.
 */
export function guestResource(guest: Guest, home: HostName): string {
  const { name } = guest;
  const resource = primitive(
    { id: name, class: 'ocf', provider: 'cluster-lab', type: 'VirtualDomain' },
    {
      config: xmlPath(guest),
      hypervisor: libvirt.uri,
      migration_transport: 'ssh',
      // libvirt recognises only a few network file systems as shared storage.
      migrate_options: '--unsafe',
      autoset_utilization_cpu: 'false',
      autoset_utilization_hv_memory: 'false',
    },
    { start: 120, stop: 180, monitor: 60, migrate_to: 600, migrate_from: 120 },
    { meta: { 'allow-migrate': 'true', 'resource-stickiness': 100 }, every: '10s' },
  );
  return configuration({}, [resource], [homeRule(name, home)]);
}

/**
 * The home of each guest.
 * @param cib the output of `cibadmin -Q`, or the file in which Pacemaker keeps it.
 * @throws BadInput
 */
export function homesIn(cib: string): ReadonlyMap<string, HostName> {
  const rules = children(children(configurationOf(cib), 'constraints')[0], 'rsc_location');
  return new Map(
    rules.flatMap(({ attributes: { id, rsc, node } }) =>
      id?.startsWith(homePrefix) && rsc && node ? [[rsc, node]] : [],
    ),
  );
}

/**
 * Starts or stops a guest.
 * The role stays in Pacemaker's configuration, so a stopped guest stays off until lab starts it.
 */
export function setRole(guest: string, role: 'Started' | 'Stopped'): Argv {
  const parameter = ['--set-parameter', 'target-role', '--parameter-value', role];
  return ['crm_resource', '--resource', guest, '--meta', ...parameter];
}

/** Gives a guest a new home, and waits until the guest runs there. A guest that is off only gets the new home. */
export function moveHome(guest: string, host: HostName): Argv {
  // The score of 1000 is higher than the resource-stickiness, so the guest moves.
  // Afterwards the rule gets its usual score.
  return sh(moveHomeScript, homeRule(guest, host, 1000), homeRule(guest, host));
}

/** Removes a guest from the cluster, after it has stopped. */
export const removeGuest = (guest: string): readonly Argv[] => [
  setRole(guest, 'Stopped'),
  ['crm_resource', '--wait'],
  ['cibadmin', '--delete', '-o', 'constraints', '--xml-text', element('rsc_location', { id: `${homePrefix}${guest}` })],
  ['cibadmin', '--delete', '-o', 'resources', '--xml-text', element('primitive', { id: guest })],
];

/** The path of lab's own resource agent on each host: ocf:cluster-lab:VirtualDomain. */
export const agentPath = '/usr/lib/ocf/resource.d/cluster-lab/VirtualDomain';
