import { type Lab, type LabOnHost, makesBridge, type Network } from '../../src/config/lab.ts';
import { nodesOnly } from '../../src/config/nodes.ts';
import { hostPaths } from '../../src/config/paths.ts';
import { brokenBridge } from '../../src/doctor/checks/bridge.ts';
import { asBroken } from '../../src/doctor/checks/check.ts';
import { firewallInTheWay } from '../../src/doctor/checks/firewall-checks.ts';
import { driversFor } from '../../src/drivers/index.ts';
import { markLine } from '../../src/formats/seal.ts';
import { $, file, textOf } from '../../src/model/change.ts';
import type { Node, Step } from '../../src/model/step.ts';
import { linksAttached, sshToOthers } from '../../src/steps/hosts-together.ts';
import type { Recipe } from '../../src/steps/recipe.ts';
import { type Placed, requirement, step } from '../../src/steps/step.ts';

/** Whether a step makes the network of a sandbox with one host. */
export const makesNetwork = (lab: Lab, { id }: Node): boolean =>
  lab.machine !== undefined && lab.hosts.length === 1 && /^0\.(bridge|multicast)/.test(id);

/** Adds the steps that make or check the bridges of a host, and connect it with the other hosts. */
export function addNetworks(
  recipe: Recipe,
  lab: LabOnHost,
  earlier: Record<'faults' | 'ready' | 'claims' | 'tools', Step>,
) {
  const { faults, ready, claims, tools } = earlier;
  const { hypervisor } = driversFor(lab);
  const on = lab.host.name;
  const bridgeStep = (id: string, network: Network) => {
    if (makesBridge(lab, network) && hypervisor.makeBridge)
      return hypervisor.makeBridge({ id, on, after: [tools, claims] }, lab, network);
    return requirement({ id, title: `Check the bridge ${network.bridge}`, on, after: [ready] }, async ({ host }) =>
      asBroken(await brokenBridge(host, lab, network)),
    );
  };

  const bridge = recipe.add(withRepairs(lab, bridgeStep('0.bridge', lab.network)));
  for (const network of lab.networks.slice(1)) recipe.add(bridgeStep(`0.bridge-${network.name}`, network));

  // Fencing requests are multicast packets, which today's bridges may drop.
  const multicast = { id: '0.multicast', title: `Let multicast pass ${lab.network.bridge}`, on };
  recipe.add(multicastHeard({ ...multicast, after: [bridge, claims] }, lab));

  // The fencing test would find a firewall too, but only after the build.
  if (lab.usersHosts && lab.existing.length === 0 && driversFor(lab).fencing.daemonPid) {
    const placed = { id: '0.firewall', title: `Check the firewall of ${on}`, on, after: [ready] };
    recipe.add(requirement(placed, async ({ host }) => asBroken(await firewallInTheWay(host, lab))));
  }

  if (lab.hosts.length === 1) return;
  // lab connects the hosts that it made. The user's own hosts must be connected already.
  const after = [faults, tools, bridge];
  recipe.add(
    lab.usersHosts
      ? sshToOthers({ id: '0.ssh', title: `Check that ${on} reaches the other hosts`, on, after }, lab)
      : linksAttached({ id: '0.links', title: `Connect ${lab.network.bridge} with the other hosts`, on, after }, lab),
  );
}

/**
 * Makes the step of the bridge also repair what a restart of the bridge breaks:
 * running guests lose their connection to it, and the fencing daemon no longer receives requests.
 */
function withRepairs(lab: LabOnHost, bridge: Step): Step {
  const { hypervisor, fencing } = driversFor(lab);
  const checks = [...hypervisor.checks(lab), ...fencing.checks(nodesOnly(lab))];
  const hint = 'or use a bridge of the host: network.bridge in lab.yaml';
  return {
    ...bridge,
    // Each check returns only one repair. So lab repeats it, for each guest and for the daemon.
    settle: { timeoutMs: 0, repeats: lab.guests.length + 1, hint },
    async missing(readers) {
      const missing = await bridge.missing(readers);
      if (missing.length > 0) return missing;
      // `cards` finds guests without a connection to the bridge.
      // `listener` finds a daemon that has left its multicast group.
      for (const { run } of checks.filter(({ layer }) => ['cards', 'listener'].includes(layer))) {
        const { state, cause } = await run(readers);
        if (state !== 'holds') return cause?.cure.change ? [cause.cure.change] : [];
      }
      return [];
    },
  };
}

/**
 * A bridge with multicast snooping forwards fencing requests to the host only while a querier tells it that fence_virtd
 * listens. lab disables snooping on a bridge that it makes. On other people's bridges it enables the querier, because
 * snooping may spare their network much traffic. Both settings end when the host reboots; `lab up` sets them again.
 */
function multicastHeard(placed: Placed, lab: LabOnHost): Step {
  const { bridge, made } = lab.network;
  const set = (setting: string, value: number) => $`ip link set dev ${bridge} type bridge ${setting} ${value}`;
  return step(placed, async ({ host }) => {
    const files = ['snooping', 'querier'].map((name) =>
      host.readFile(`/sys/class/net/${bridge}/bridge/multicast_${name}`),
    );
    const [snooping, querier] = (await Promise.all(files)).map((bytes) => textOf(bytes)?.trim());
    // In a dry run, the bridge may not exist yet. Then `snooping` is undefined, and the plan shows the command.
    const makes = snooping === undefined ? `the bridge ${bridge}` : undefined;
    if (made) return snooping === '0' ? [] : [{ ...set('mcast_snooping', 0), makes }];
    // The doctor's check `multicast` tells why the bridge works as it is.
    if (lab.host.hasPrivateBridges) return [];
    // Kernels before 2.6.34 do not have these files, because their bridges have no snooping.
    if ((snooping ?? '0') === '0' || querier === '1') return [];
    return [file(hostPaths(lab).querier(bridge), 0o644, `${markLine(lab.name)}\n`), set('mcast_querier', 1)];
  });
}
