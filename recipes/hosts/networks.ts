import { type LabOnHost, isBridgeManaged, type Network } from '../../src/config/lab.ts';
import { filterLabToNodes } from '../../src/config/nodes.ts';
import { getHostPaths } from '../../src/config/paths.ts';
import { diagnoseBridge } from '../../src/drivers/checks/bridge.ts';
import { causeToUnmetRequirement, formatFixHint } from '../../src/drivers/checks/check.ts';
import { hostFirewallCause, probeHostFirewall } from '../../src/drivers/checks/firewall-checks.ts';
import { isFencingServiceCurrent } from '../../src/drivers/fencing/fencing-service.ts';
import { getDrivers, listFencingDrivers } from '../../src/drivers/index.ts';
import { renderMarkerLine } from '../../src/formats/ownership-marker.ts';
import { $, file, decodeText, skipNotice } from '../../src/model/change.ts';
import { RefusedError } from '../../src/model/errors.ts';
import type { HostReaders, Step, Task } from '../../src/model/step.ts';
import type { RecipeBuilder } from '../../src/steps/chapter.ts';
import { ensureHostLinksBridged, requireSshToOtherHosts } from '../../src/steps/multi-host.ts';
import { requireCondition, task } from '../../src/steps/task.ts';

/** Adds the steps that create or check a host's bridges and connect it to the other hosts. */
export function addHostNetworkSteps(
  { on }: RecipeBuilder,
  lab: LabOnHost,
  dependencies: Record<'ready' | 'claims' | 'tools', Step>,
): void {
  const { ready, claims, tools } = dependencies;
  const { name } = lab.host;
  const host = on(name);
  const getOrder = (network: Network) => ({ after: isBridgeManaged(lab, network) ? [tools, claims] : [ready] });

  const bridge = host.step('bridge', withBridgeRepairs(lab, ensureHostBridge(lab, lab.network)), getOrder(lab.network));
  for (const network of lab.networks.slice(1))
    host.step(`bridge-${network.name}`, ensureHostBridge(lab, network), getOrder(network));

  // Fencing requests are multicast packets, which modern bridges may drop.
  host.step('multicast', ensureMulticastForwarded(lab), { after: [bridge, claims] });

  // The fence test would also detect a firewall, but only after the whole lab has been built.
  if (lab.hasSharedHosts && lab.existing.length === 0 && getDrivers(lab).fencing.daemonPid)
    host.step('firewall', requireOpenFirewall(lab), { after: [ready] });

  // Sandbox hosts are linked here. User-provided hosts must already be connected.
  if (lab.hosts.length === 1) return;
  if (lab.hasSharedHosts) host.step('ssh', requireSshToOtherHosts(lab), { after: [tools, bridge] });
  else host.step('links', ensureHostLinksBridged(lab));
}

/** Checks that the host's firewall lets fence requests through. */
function requireOpenFirewall(lab: LabOnHost): Task {
  const { name } = lab.host;
  return task({ title: `Check the firewall on ${name}` }, async ({ host }) => {
    const result = await probeHostFirewall(host, lab);
    if (result === 'open') return [];
    if (result === 'untested')
      return [skipNotice(`the firewall on ${name} was not checked: the probe cannot run on this host`)];
    const { message, fix } = hostFirewallCause(lab);
    throw new RefusedError(message, formatFixHint(fix));
  });
}

/** Creates a network's bridge or, if lab does not manage it, checks that it exists. */
export function ensureHostBridge(lab: LabOnHost, network: Network): Task {
  const createTask = isBridgeManaged(lab, network)
    ? getDrivers(lab).hypervisor.ensureBridge?.(lab, network)
    : undefined;
  const checkBridge = async ({ host }: HostReaders) =>
    causeToUnmetRequirement(await diagnoseBridge(host, lab, network));
  return { ...(createTask ?? requireCondition(`Check bridge ${network.bridge}`, checkBridge)), purpose: 'network' };
}

/** After an edit to `fencing`, the fence daemon's chapter has to reconfigure the daemons first. */
async function areFencingServicesCurrent(readers: HostReaders, lab: LabOnHost): Promise<boolean> {
  const services = listFencingDrivers(lab).flatMap((device) => device.service?.(lab) ?? []);
  return (await Promise.all(services.map((service) => isFencingServiceCurrent(readers, lab, service)))).every(Boolean);
}

/**
 * Extends a bridge task to remove the lab's former bridges, and to repair the damage from a bridge restart, which
 * detaches running guests and stops the fence daemon from receiving requests.
 */
function withBridgeRepairs(lab: LabOnHost, bridge: Task): Task {
  const { hypervisor, fencing } = getDrivers(lab);
  const checks = [...hypervisor.checks(lab), ...fencing.checks(filterLabToNodes(lab))];
  const hint = 'to use an existing bridge on the host instead, set network.bridge in lab.yaml';
  return {
    ...bridge,
    // A check returns one repair at a time, so allow one retry per guest plus one for the daemon.
    waitPolicy: { timeoutMs: 0, maxRetries: lab.guests.length + 1, hint },
    async plan(readers) {
      // A former bridge may still have the subnet that the new one needs.
      const plans = await Promise.all([hypervisor.planFormerBridgeRemoval?.(readers.host, lab), bridge.plan(readers)]);
      const changes = plans.flatMap((planned) => planned ?? []);
      if (changes.length > 0) return changes;
      // `interfaces` detects guests that are detached from the bridge.
      // `listener` detects a daemon that has left its multicast group.
      for (const { layer, run } of checks.filter((check) => ['interfaces', 'listener'].includes(check.layer))) {
        const { state, cause } = await run(readers);
        if (state === 'ok') continue;
        const isRepairable = layer === 'interfaces' || (await areFencingServicesCurrent(readers, lab));
        return cause?.fix.change && isRepairable ? [cause.fix.change] : [];
      }
      return [];
    },
  };
}

/**
 * Ensures that the bridge forwards fencing requests to the host. With multicast snooping enabled, it only does so
 * while a querier keeps fence_virtd's group membership alive.
 *
 * Snooping is disabled on bridges that lab creates. On unmanaged bridges, where snooping may save a lot of traffic,
 * the querier is enabled instead. Neither setting survives a reboot, so `lab up` reapplies them.
 */
function ensureMulticastForwarded(lab: LabOnHost): Task {
  const { bridge, made } = lab.network;
  const set = (setting: string, value: number) => $`ip link set dev ${bridge} type bridge ${setting} ${value}`;
  return task({ title: `Allow multicast traffic on ${bridge}`, purpose: 'network' }, async (readers) => {
    const { host } = readers;
    const files = ['snooping', 'querier'].map((name) =>
      host.readFile(`/sys/class/net/${bridge}/bridge/multicast_${name}`),
    );
    const [snooping, querier] = (await Promise.all(files)).map((bytes) => decodeText(bytes)?.trim());
    if (made) {
      // In a dry run, the bridge may still have to be created or recreated, which enables snooping.
      const isNew = (await ensureHostBridge(lab, lab.network).plan(readers)).length > 0;
      const creates = isNew ? `the bridge ${bridge}` : undefined;
      return snooping === '0' && !isNew ? [] : [{ ...set('mcast_snooping', 0), creates }];
    }
    // See the doctor's `multicast` check for why these bridges work unchanged.
    if (lab.host.hasPrivateBridges) return [];
    // Kernels before 2.6.34 have no snooping, so these files do not exist.
    if ((snooping ?? '0') === '0' || querier === '1') return [];
    return [file(getHostPaths(lab).querier(bridge), 0o644, `${renderMarkerLine(lab.name)}\n`), set('mcast_querier', 1)];
  });
}
