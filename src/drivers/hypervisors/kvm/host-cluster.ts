import { markedScript, markLine } from '../../../formats/seal.ts';
import type { Lab, LabHost } from '../../../config/lab.ts';
import { filterAsync } from '../../../model/at-once.ts';
import { type Change, command } from '../../../model/change.ts';
import type { Readers, Step } from '../../../model/step.ts';
import { copiedKeys, corosyncKey } from '../../../steps/keys.ts';
import { withoutMarked } from '../../../steps/marks.ts';
import { ownFile, withoutOwnFile } from '../../../steps/own-file.ts';
import { service } from '../../../steps/service.ts';
import { type NamedHow, requirement, type Slot, step } from '../../../steps/step.ts';
import {
  cibFile,
  configuration,
  configure,
  missingConfiguration,
  primitive,
  readCib,
} from '../../clusters/pacemaker/cib.ts';
import { corosyncConf } from '../../clusters/pacemaker/corosync-conf.ts';
import { allOnline } from '../../clusters/pacemaker/crm-mon.ts';
import { stepIds } from '../../../../recipes/ids.ts';
import type { HostClusterSteps } from '../hypervisor-driver.ts';
import { agentPath } from './guest-resource.ts';
import { delayOption } from '../../clusters/pacemaker/fence-delay.ts';
import agentScript from './virtual-domain.sh';

const authkey = '/etc/corosync/authkey';
const conf = '/etc/corosync/corosync.conf';

/**
 * The token of the hosts' cluster, in milliseconds. It is short, so that the hosts notice a lost host much earlier than
 * the guests notice that its guests are lost (clustered.ts).
 */
export const hostsToken = 3000;

/** How the hosts become a cluster of corosync and Pacemaker. */
export function hostClusterSteps(lab: Lab): HostClusterSteps {
  const nodes = lab.hosts.map(({ name, address = '' }, n) => ({ name, address, nodeId: n + 1 }));
  const corosyncText = corosyncConf({ name: `${lab.name}-hosts`, guests: nodes, cluster: { token: hostsToken } });
  const confFile = { path: conf, mode: 0o644, text: `${markLine(lab.name)}\n${corosyncText}`, broughtBy: 'corosync' };
  const agentFile = { path: agentPath, mode: 0o755, text: markedScript(lab.name, agentScript) };
  return {
    key: (slot) => corosyncKey({ ...slot, title: 'Make the key of the hosts’ corosync' }, authkey, lab),
    copiedKey: (made) => (slot) =>
      copiedKeys({ ...slot, title: `Copy the key to ${slot.on}` }, { paths: [authkey], made, owner: lab }),
    configuration: (slot) => ownFile({ ...slot, title: `Write ${conf}` }, lab, confFile),
    fenceAgents: (slot) => fenceAgentsThere(slot, lab),
    guestAgent: (slot) => ownFile({ ...slot, title: 'Write the agent that runs the guests' }, lab, agentFile),
    membership: startedOnHost('corosync', [conf, authkey]),
    manager: startedOnHost('pacemaker'),
    online: (slot) => allOnline(slot, lab.hosts, `${slot.on}#`),
    fencing: (slot) =>
      step(
        { ...slot, title: 'Configure the fencing of the hosts', foreseen: [configure(hostFencing(lab))] },
        async ({ host }) => missingConfiguration(await readCib(host, stepIds.hostsOnline), hostFencing(lab)),
      ),
  };
}

const startedOnHost = (unit: string, staleAfter?: readonly string[]): NamedHow => ({
  name: unit,
  how(slot) {
    const settle = { timeoutMs: 120_000, hint: `on ${slot.on}: journalctl -u ${unit}` };
    return service({ ...slot, title: `Start ${unit} on ${slot.on}`, settle }, { unit, running: true, staleAfter });
  },
});

/** Checks that a host has the fence agents of all hosts, because each host must be able to fence every other host. */
function fenceAgentsThere(slot: Slot, lab: Lab): Step {
  const { on } = slot;
  const agents = [...new Set(lab.hosts.map((host) => fenceOf(host).agent))];
  return requirement({ ...slot, title: `Check the fence agents of ${on}` }, async ({ host }) => {
    const [missing] = await filterAsync(agents, async (agent) => !(await host.stat(`/usr/sbin/${agent}`)));
    const hint = `install it on ${on}; most agents are in the package fence-agents`;
    return missing === undefined ? undefined : { says: `${on} has no ${missing}`, hint };
  });
}

/**
 * The fence agent for a host, and its options. If lab made the host (a box),
 * the machine that runs the boxes cuts its power (sandbox/box/power.ts). For other hosts, lab.yaml names the agent.
 */
const fenceOf = ({ name, fence }: LabHost) => fence ?? { agent: 'fence_box', port: name };

/**
 * How the hosts fence each other. A fenced box stays off until `lab up` starts it.
 * lab cannot start other hosts, so they reboot.
 */
function hostFencing({ hosts }: Lab): string {
  const action = hosts.some(({ fence }) => fence) ? 'reboot' : 'off';
  const properties = {
    'stonith-enabled': 'true',
    'stonith-action': action,
    'no-quorum-policy': 'freeze',
    // After the loss of a host, its guests start on another host. The cluster of the guests may fence such a guest
    // while it boots. Its start then fails. By default, Pacemaker would not try to start it on that host again.
    'start-failure-is-fatal': 'false',
  };
  const devices = hosts.map((host, n) => {
    const { agent, ...options } = fenceOf(host);
    return primitive(
      { id: `power-of-${host.name}`, class: 'stonith', type: agent },
      {
        ...Object.fromEntries(Object.entries(options).map(([name, value]) => [name, String(value)])),
        pcmk_host_list: host.name,
        pcmk_host_check: 'static-list',
        // Fencing the first host begins 2 s later. So if two hosts fence each other, the first one survives.
        ...(hosts.length === 2 && { pcmk_delay_base: delayOption(host.name, n === 0 ? 2 : 0) }),
      },
    );
  });
  return configuration(properties, devices);
}

/**
 * Stops corosync and Pacemaker on a host, and removes their configuration.
 * corosync.conf goes last, because it shows that lab set them up.
 * If lab dies before, the next run continues.
 */
export async function forgetHostCluster({ host }: Readers, { name }: Lab): Promise<readonly Change[]> {
  const [confRemoval, agent, key] = await Promise.all([
    withoutOwnFile(host, name, conf),
    withoutOwnFile(host, name, agentPath),
    withoutMarked(host, name, [authkey]),
  ]);
  if (confRemoval.length === 0) return [];
  return [
    command(['systemctl', 'stop', 'pacemaker', 'corosync']),
    command(['find', cibFile.path.replace(/[^/]*$/, ''), '-type', 'f', '-delete'], {
      destroys: `the configuration of Pacemaker on ${host.name}`,
    }),
    ...agent,
    ...key,
    ...confRemoval,
  ];
}
