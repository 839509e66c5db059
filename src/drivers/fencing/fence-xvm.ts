import type { Lab } from '../../config/lab.ts';
import type { Argv, Host, CommandResult } from '../../model/host.ts';
import { poll } from '../../util/poll.ts';
import type { FenceAgent, FenceCommand, FencingDriver } from './fencing-driver.ts';
import { runToExit } from '../../util/run-or-throw.ts';

/** The default settings for fence_xvm(8) and its daemons. */
export const fenceXvmDefaults = { key: '/etc/cluster/fence_xvm.key', address: '225.0.0.12', port: 1229 };

/** Returns the fence_xvm and fence_xvmd flags for the lab.yaml settings that differ from the defaults. */
export const getFenceXvmFlags = ({ fencing: { key, address, port } }: Pick<Lab, 'fencing'>): readonly string[] => [
  ...(address === fenceXvmDefaults.address ? [] : ['-a', address]),
  ...(port === fenceXvmDefaults.port ? [] : ['-p', String(port)]),
  ...(key === fenceXvmDefaults.key ? [] : ['-k', key]),
];

export const fenceXvmArgv = (lab: Pick<Lab, 'fencing'>, ...args: readonly string[]): Argv => [
  'fence_xvm',
  ...getFenceXvmFlags(lab),
  ...args,
];

export const fenceXvmDescription = "the host's fence daemon, via fence_xvm";

/**
 * Builds a fence_xvm request. The timeout is 180 s because fence_virtd responds only after the domain has
 * restarted, which takes up to 80 s on an emulated host.
 */
export const buildFenceXvmRequest: FencingDriver['request'] = (lab, guest, operation) => ({
  argv: fenceXvmArgv(lab, '-o', operation, '-H', guest.name, '-t', '180'),
});

/**
 * The agent for fence_virtd and fence_xvmd.
 * `fence_xvm -o metadata` prints its options (fence-agents, agents/virt/client/options.c).
 */
export const fenceXvmAgent: FenceAgent = {
  name: 'fence_xvm',
  packages: ['fence-virt'],
  programs: [{ name: 'fence_xvm', packages: ['fence-virt', 'fence-virt', 'fence-agents'] }],
  timeout: 120,
  typicalSeconds: 2,
  // For 10 s, fence_virtd drops any request with the same operation, guest and microsecond as an earlier one
  // (agents/virt/server/mcast.c). Unless they specify a guest, two resources' monitor requests can collide.
  guestOption: 'port',
  options: ({ fencing: { key, address, port } }) => ({
    key_file: key,
    multicast_address: address,
    ipport: port,
    timeout: fenceXvmAgent.timeout,
  }),
};

/** The error that fence_xvm prints if another process is listening on its TCP port. */
export const addressInUseMessage = 'Address already in use';

/**
 * Runs fence_xvm on a guest, retrying for up to 30 s while another instance holds the TCP port. The cluster's
 * monitor holds the port for a few seconds every minute, or continuously if no daemon is responding.
 */
export async function runFenceXvm(guest: Host, { argv }: FenceCommand): Promise<CommandResult> {
  const run = () => runToExit(guest, argv, { timeoutMs: 240_000 });
  const runIfPortFree = async () => {
    const result = await run();
    const isPortBusy = `${result.stdout}${result.stderr}`.includes(addressInUseMessage);
    return isPortBusy ? false : result;
  };
  return (await poll(runIfPortFree, { timeoutMs: 30_000, intervalMs: 1000 })) ?? run();
}
