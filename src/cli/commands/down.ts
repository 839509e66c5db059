import { stopLab } from '../../api/down.ts';
import type { CommonRunOptions } from '../../api/run-chapters.ts';
import { createFullPlanOption, createJsonOption, createLabCliCommand, type CommonCliOptions } from '../options.ts';
import { createTerminalSession } from '../session.ts';

export const command = createLabCliCommand(`
Guests that are unreachable over SSH are shut down through the hypervisor, and powered off if they
still do not respond.

Like lab status, exits with 1 if the lab does not exist, or with 2 if --name is unknown.

Examples:
  lab down`)
  .option('--dry-run', 'show the plan without applying it')
  .addOption(createFullPlanOption())
  .addOption(createJsonOption())
  .action(async (options: CommonCliOptions & CommonRunOptions) => {
    if (!(await stopLab(createTerminalSession(options), options))) process.exitCode = 1;
  });
