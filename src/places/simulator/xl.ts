import { getFreeMemoryMiB } from './memory.ts';
import { type ProgramCall, fail, type ProgramHandler, succeed, type ProgramResult } from './call.ts';
import { fenceLostNode } from './pacemaker-cluster.ts';
import { fenceGuest } from './fence.ts';
import type { RunningDomain } from './state.ts';
import type { SimulatedWorld } from './world.ts';
import { xlCreate } from './xl-create.ts';

/** xl(1) from Xen 4.17. */
export const xl: ProgramHandler = (call) => {
  const [verb = '', ...args] = call.args;
  if (!Object.hasOwn(subcommands, verb)) return fail(1, `command "${verb}" is not simulated, or not implemented`);
  if (call.args.join(' ') === 'list -l') return listLong(call);
  if (args.some((arg) => arg.startsWith('-'))) return fail(1, `xl ${verb}: options are not simulated`);
  return (subcommands[verb] as Subcommand)(call, args);
};

type Subcommand = (call: ProgramCall, args: readonly string[]) => ProgramResult;

const failUnknownDomain = (name: string) => fail(2, `${name} is an invalid domain identifier (rc=-6)`);

const list: Subcommand = ({ world }, [filter]) => {
  const rows = Object.entries(world.state.running).map(([name, { id, state, domain }]) => ({
    name,
    id,
    memory: domain.memoryKiB / 1024,
    vcpus: domain.vcpus,
    letters: state === 'paused' ? '--p---' : '-b----',
    time: '31.0',
  }));
  const dom0 = { name: 'Domain-0', id: 0, memory: 3072, vcpus: 2, letters: 'r-----', time: '536.9' };
  const found = [dom0, ...rows].filter(
    ({ name, id }) => filter === undefined || name === filter || String(id) === filter,
  );
  if (found.length === 0) return failUnknownDomain(filter ?? '');
  const lines = found.map(
    ({ name, id, memory, vcpus, letters, time }) =>
      `${name.padEnd(40)} ${String(id).padStart(5)} ${String(memory).padStart(5)} ` +
      `${String(vcpus).padStart(5)}     ${letters} ${time.padStart(9)}`,
  );
  return succeed(
    `${['Name                                        ID   Mem VCPUs\tState\tTime(s)', ...lines].join('\n')}\n`,
  );
};

/** `xl list -l`: prints all domains as JSON. */
function listLong({ world }: ProgramCall): ProgramResult {
  const domains = Object.entries(world.state.running).map(([name, { id, domain }]) => {
    const { uuid, hardware, maxMemoryKiB, vcpus } = domain;
    const nics = hardware.nics.map(({ mac, bridge }, devid) => ({ devid, mac, bridge }));
    const disks = Object.entries(hardware.images).map(([vdev, path]) => ({ pdev_path: path, vdev, format: 'raw' }));
    const b_info = { max_vcpus: vcpus, max_memkb: maxMemoryKiB };
    return { domid: id, config: { c_info: { type: 'pv', name, uuid }, b_info, disks, nics } };
  });
  const dom0 = { domid: 0, config: { c_info: { type: 'pv', name: 'Domain-0' }, b_info: { type: 'pv' } } };
  return succeed(`${JSON.stringify([dom0, ...domains], null, 4)}\n`);
}

/** Prints only the lines that lab reads. */
const info: Subcommand = ({ world }) =>
  succeed(
    `free_memory            : ${Math.max(0, getFreeMemoryMiB(world))}\n` +
      'xen_caps               : xen-3.0-x86_64 hvm-3.0-x86_32 hvm-3.0-x86_32p hvm-3.0-x86_64\n' +
      `xen_commandline        : placeholder${world.faults.fixedDom0 ? ' dom0_mem=3072M,max:3072M' : ''}\n`,
  );

/** Creates a subcommand that operates on one running domain. */
const withRunningDomain =
  (action: (world: SimulatedWorld, name: string, running: RunningDomain) => void): Subcommand =>
  ({ world }, [name = '']) => {
    const running = world.state.running[name];
    if (!running) return failUnknownDomain(name);
    action(world, name, running);
    return succeed();
  };

const subcommands: Readonly<Record<string, Subcommand>> = {
  create: ({ world }, [path = '']) => xlCreate(world, path),
  destroy: withRunningDomain((world, name, running) => {
    delete world.state.running[name];
    // The cluster fences a node that loses power.
    fenceLostNode(world, running);
  }),
  domid({ world }, [name = '']) {
    const id = world.state.running[name]?.id;
    if (id !== undefined) return succeed(`${id}\n`);
    return fail(1, `Can't get domid of domain name '${name}', maybe this domain does not exist.`);
  },
  info,
  list,
  pause: withRunningDomain((world, name, running) => {
    running.state = 'paused';
    // A paused node drops out of the cluster and is fenced.
    if (fenceLostNode(world, running)) fenceGuest(world, name, 'reboot');
  }),
  shutdown: withRunningDomain((_world, _name, running) => {
    running.stopping ??= Date.now();
  }),
  unpause: withRunningDomain((_world, _name, running) => {
    running.state = 'running';
  }),
};
