import { moveGuest } from '../../api/move.ts';
import type { CommonRunOptions } from '../../api/run-chapters.ts';
import { createFullPlanOption, createJsonOption, createLabCliCommand, type CommonCliOptions } from '../options.ts';
import { createTerminalSession } from '../session.ts';
import { advise, labUp } from '../../model/hint.ts';
import { formatCliHint } from '../invocation.ts';

export const command = createLabCliCommand(`
A running guest is live-migrated. The cluster keeps quorum and can fence the guest on its new host.

Example:
  lab move molly host2`)
  .argument('<guest>')
  .argument('<host>')
  .option('--dry-run', 'show the plan without applying it')
  .option('-y, --yes', 'do not prompt for confirmation')
  .addOption(createFullPlanOption())
  .addOption(createJsonOption())
  .action(async (guest: string, host: string, options: CommonCliOptions & CommonRunOptions) => {
    const { wasThere, pauseMs } = await moveGuest(createTerminalSession(options), guest, host, options);
    const pause =
      pauseMs === undefined
        ? formatCliHint(advise('if the guest is powered off, run: ', labUp))
        : `the guest was unreachable for ${pauseMs} ms`;
    if (wasThere) (options.json ? process.stderr : process.stdout).write(`${guest} is already on ${host}\n`);
    else if (!options.dryRun && !options.json) process.stdout.write(`${guest} is now on ${host}; ${pause}\n`);
  });
