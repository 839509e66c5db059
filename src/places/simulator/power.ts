import { getBridgeAddressPath, getBridgeSysfsPath } from './networks.ts';
import { bootRedHat } from './red-hat/boot.ts';
import { isRedHat } from './red-hat/release.ts';
import { startEnabledUnits } from './units.ts';
import type { SimulatorOptions } from './options.ts';
import { SimulatedWorld } from './world.ts';

/**
 * Power-cycles dom0. The guests stop; /run, /tmp and the bridge settings are lost; enabled services start again.
 * Files on disk are preserved.
 */
export function rebootDom0(options: SimulatorOptions): void {
  const world = new SimulatedWorld(options, true);
  const { state, dom0 } = world;
  world.images.completeRename();
  for (const name of Object.keys(state.running)) delete state.running[name];
  const { services, loaded } = dom0.state;
  for (const unit of Object.keys(services)) delete services[unit];
  for (const unit of Object.keys(loaded)) delete loaded[unit];
  for (const device of dom0.tree.list('/sys/class/net') ?? [])
    if (dom0.tree.has(getBridgeAddressPath(device))) dom0.tree.remove(getBridgeSysfsPath(device));
  for (const directory of ['/run', '/tmp', '/var/run'])
    for (const name of dom0.tree.list(directory) ?? []) dom0.tree.remove(`${directory}/${name}`);
  for (const device of dom0.tree.list('/sys/class/net') ?? []) {
    const querier = `/sys/class/net/${device}/bridge/multicast_querier`;
    if (dom0.tree.has(querier)) dom0.tree.write(querier, '0\n');
  }
  state.clock += 60;
  if (isRedHat(dom0.tree)) bootRedHat(world, dom0);
  else startEnabledUnits(world, dom0);
  world.save();
}
