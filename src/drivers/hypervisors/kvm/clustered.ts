import { command, described, file, textOf } from '../../../model/change.ts';
import type { Reader } from '../../../model/host.ts';
import { mark } from '../../../model/mark.ts';
import { owned } from '../../../steps/marks.ts';
import { cibFile, configure, missingConfiguration, readCib } from '../../clusters/pacemaker/cib.ts';
import type { HypervisorDriver } from '../hypervisor-driver.ts';
import type { GuestsCluster } from '../libvirt/driver.ts';
import { stepIds } from '../../../../recipes/ids.ts';
import { guestResource, homesIn, moveHome, removeGuest, setRole, xmlPath } from './guest-resource.ts';
import { forgetHostCluster, hostClusterSteps } from './host-cluster.ts';
import { kvmWith } from './index.ts';
import { moveTimeoutMs } from './moves.ts';

/** How the cluster of the hosts starts, stops and defines guests, in place of libvirt. */
const cluster: GuestsCluster = {
  argv: (verb, { name }) => setRole(name, verb === 'start' ? 'Started' : 'Stopped'),
  async missing(host, lab, guest, xml) {
    const path = xmlPath(guest);
    const [bytes, cib] = await Promise.all([host.readFile(path), readCib(host, stepIds.hostsOnline)]);
    // A guest that already has a home in the cluster keeps it.
    const wanted = guestResource(guest, homesIn(cib).get(guest.name) ?? guest.host);
    const adopted = bytes === undefined ? [] : await owned(host, path, lab);
    return [
      ...(textOf(bytes) === xml ? [] : [...adopted, file(path, 0o600, xml, bytes), mark(path, lab.name)]),
      ...missingConfiguration(cib, wanted),
    ];
  },
  foreseen: (guest) => [
    described(`write ${xmlPath(guest)}: the domain file of ${guest.name}, with the mark of the lab`),
    configure(guestResource(guest, guest.host)),
  ],
};
const plain = kvmWith({ cluster });

/**
 * The host on which each guest starts.
 * Reads the file of Pacemaker's configuration, so that this works while Pacemaker is off.
 */
async function homes(host: Reader) {
  const cib = textOf(await host.readFile(cibFile.path));
  return cib === undefined ? new Map<string, string>() : homesIn(cib);
}

/**
 * The token of the guests' cluster, in milliseconds. When a host is lost,
 * it must be fenced before the other guests believe that its guests are dead. They believe so after their token and
 * their consensus of 1.2 tokens (corosync.conf(5)), together 11 s. Fencing the host takes 7 s: the token and consensus
 * of the hosts (host-cluster.ts), and half a second. With more than two hosts, both tokens grow (config/decide.ts).
 */
const guestsToken = 5000;

/** The driver for KVM hosts that form a cluster. If a host is lost, the cluster starts its guests on another host. */
export const clusteredKvm: HypervisorDriver = {
  ...plain,
  host: (spec) => ({
    ...plain.host(spec),
    token: guestsToken,
    // All hosts need the domain files, because the guests move without lab.
    domainFiles: `${spec.image.path.replace(/[^/]*$/, '')}domains`,
  }),
  packages: (lab) => [...plain.packages(lab), 'corosync', 'pacemaker', 'pacemaker-cli-utils', 'resource-agents'],
  hostCluster: { steps: hostClusterSteps, remove: forgetHostCluster, homes },
  moves: {
    running: (_lab, { name }, to) =>
      command(moveHome(name, to.name), { timeoutMs: moveTimeoutMs, why: `have Pacemaker move ${name} to ${to.name}` }),
  },
  forget: (slot, lab, only) => ({
    ...plain.forget(slot, lab, only),
    async missing({ host }) {
      // Read the configuration from Pacemaker if it runs.
      // Another host may have removed a guest just now, and Pacemaker writes its file only later.
      const cib = await host.read(['cibadmin', '-Q']);
      const guests = [...(cib.code === 0 ? homesIn(cib.stdout) : await homes(host)).keys()];
      const gone = only ? guests.filter((name) => name === only.name) : guests;
      return gone.flatMap((name) => removeGuest(name).map((argv) => command(argv, { destroys: `the domain ${name}` })));
    },
  }),
};
