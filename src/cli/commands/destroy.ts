import { destroyLab } from '../../api/destroy.ts';
import type { CommonRunOptions } from '../../api/run-chapters.ts';
import { createFullPlanOption, createJsonOption, createLabCliCommand, type CommonCliOptions } from '../options.ts';
import { createTerminalSession } from '../session.ts';

export const command = createLabCliCommand()
  .option('-y, --yes', 'do not prompt for confirmation')
  .option('--dry-run', 'list what would be deleted, without deleting it')
  .addOption(createFullPlanOption())
  .addOption(createJsonOption())
  .action((options: CommonCliOptions & CommonRunOptions) => destroyLab(createTerminalSession(options), options));
