import { getGuestByName } from '../../config/lab.ts';
import { getDrivers } from '../../drivers/index.ts';
import { readIfReachable, LabError } from '../../model/errors.ts';
import { withLabContext } from '../../labs/open.ts';
import { runWithInheritedStdio } from '../remote-shell.ts';
import { createLabCliCommand, type CommonCliOptions } from '../options.ts';
import { createTerminalSession } from '../session.ts';
import { assertRealGuests } from '../../labs/context.ts';

export const command = createLabCliCommand()
  .argument('<guest>')
  .action((name: string, options: CommonCliOptions) =>
    withLabContext(createTerminalSession(options), async (context) => {
      const { lab, hosts } = context;
      const guest = getGuestByName(lab, name);
      assertRealGuests(context, 'lab console', 'has no guest consoles');
      if (!process.stdin.isTTY) {
        // Debian's Xen does not log consoles by default.
        const log = `${lab.firstHost.consoles}/guest-${name}.log`;
        const hasLog = await readIfReachable(() => hosts.host(guest.host).stat(log));
        throw new LabError(
          'cannot attach to the console because stdin is not a terminal',
          hasLog && `see the console log on ${guest.host}: ${log}`,
        );
      }
      process.stderr.write(`lab: attaching to ${name}'s console; press Ctrl-] to detach\n`);
      const argv = getDrivers(lab).hypervisor.argv('console', guest);
      // `true` allocates a terminal.
      process.exitCode = await runWithInheritedStdio(await hosts.argv(guest.host, argv, true));
    }),
  );
