import { awaitClusterCondition, type WaitCondition } from '../../api/wait.ts';
import { createLabCliCommand, type CommonCliOptions, createDurationOption } from '../options.ts';
import { createTerminalSession } from '../session.ts';

export const command = createLabCliCommand(`
With no arguments, waits until the cluster is healthy: all nodes are online and can be fenced,
every resource is running unless you have stopped it, a replica can take over from each primary,
and cluster.health passes. A group counts as running once all its members are running. New resource
failures are printed as they occur. Exits with 1 on timeout.

Examples:
  lab wait
  lab wait web --not-on molly --within 60s
  lab wait db --promoted --not-on molly
  lab wait --fenced frederick --within 90s`)
  .argument('[resource]', 'wait until this resource, group or clone is running, then print the node it is on')
  .option('--promoted', 'wait until the resource is promoted, then print the node it is promoted on')
  .option('--not-on <guest>', 'wait until the resource is running somewhere other than this guest')
  .option('--fenced <guest>', 'wait until the cluster confirms that this guest is down')
  .addOption(createDurationOption('--within <time>', 'maximum time to wait', '10m'))
  .action(
    async (resource: string | undefined, options: CommonCliOptions & WaitCondition & { readonly within: number }) => {
      const guests = await awaitClusterCondition(createTerminalSession(options), {
        ...options,
        resource,
        withinMs: options.within,
      });
      for (const guest of guests) process.stdout.write(`${guest}\n`);
    },
  );
