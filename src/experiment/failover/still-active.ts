import { ocf, type Resource } from '../../drivers/clusters/inspection.ts';
import { driversFor } from '../../drivers/index.ts';
import { guestNamed } from '../../config/lab.ts';
import { Subreaper } from '../subreaper.ts';
import { activeOn, type Scene, unlessLost } from './scene.ts';

/**
 * Tells whether guests have lived on since a fault began.
 * It asks the hypervisor, because the cluster may claim a fencing that never happened.
 */
export class PowerObserver {
  readonly #scene: Scene;
  readonly #domains = new Map<string, string | undefined>();

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  /** Call this before the fault. */
  async begin(): Promise<this> {
    for (const node of this.#scene.nodes) this.#domains.set(node, await this.#domainOf(node));
    return this;
  }

  /** Whether a guest is off, or has started again. */
  async hasEnded(node: string): Promise<boolean> {
    return (await this.#domainOf(node)) !== this.#domains.get(node);
  }

  async isPaused(node: string): Promise<boolean> {
    const { lab, hosts } = this.#scene.context;
    const guest = guestNamed(lab, node);
    return (await driversFor(lab).hypervisor.stateOf(hosts.host(guest.host), guest)) === 'paused';
  }

  #domainOf(node: string): Promise<string | undefined> {
    const { lab, hosts } = this.#scene.context;
    const guest = guestNamed(lab, node);
    return driversFor(lab).hypervisor.domainId(hosts.host(guest.host), guest);
  }
}

/**
 * Whether a resource is still active on the guest that it had to leave.
 * lab asks the agents there, because the cluster software of that guest may be dead while its servers run on.
 * @returns how lab knows it. Undefined if the resource is not active there
 */
export async function stillActive(scene: Scene, power: PowerObserver, resource: Resource, node: string) {
  if (await power.hasEnded(node)) return undefined;
  const agents = resource.primitives.flatMap(({ id, agent }) => (typeof agent === 'object' ? { id, agent } : []));
  if (await power.isPaused(node)) return `${node} is only paused, and nobody has fenced it`;
  if (agents.length === 0) {
    const view = (await scene.look([node])).get(node);
    return view && activeOn(view, resource).includes(node) ? `${node} says so itself` : undefined;
  }
  const active = resource.isPromotable ? [ocf.promoted, ocf.promotedDegraded] : [ocf.success, ocf.degraded];
  const subreaper = await Subreaper.on(scene.context.hosts, node);
  try {
    for (const { id, agent } of agents) {
      const ended = await unlessLost(subreaper.call(agent.call('monitor', node)));
      if (ended?.code !== undefined && active.includes(ended.code)) return `the monitor of ${id} says so`;
    }
    return undefined;
  } finally {
    await subreaper.close();
  }
}
