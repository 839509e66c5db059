import { moveGuest } from '../../api/move.ts';
import type { RunChoices } from '../../context/run.ts';
import { full, json, labCommand, type LabFlags } from '../options.ts';
import { sessionFor } from '../session.ts';

export const command = labCommand(`
A running guest keeps running. Its cluster stays quorate, and fencing finds it on its new host.

Example:
  lab move molly host2`)
  .argument('<guest>')
  .argument('<host>')
  .option('--dry-run', 'print what would be done, change nothing')
  .option('-y, --yes', 'do not ask')
  .addOption(full())
  .addOption(json())
  .action(async (guest: string, host: string, options: LabFlags & RunChoices) => {
    const { wasThere, pauseMs } = await moveGuest(sessionFor(options), guest, host, options);
    const pause = pauseMs === undefined ? 'if it is off, lab up starts it' : `it did not answer for ${pauseMs} ms`;
    if (wasThere) (options.json ? process.stderr : process.stdout).write(`${guest} is on ${host} already\n`);
    else if (!options.dryRun && !options.json) process.stdout.write(`${guest} is on ${host}; ${pause}\n`);
  });
