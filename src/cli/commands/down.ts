import { bringDown } from '../../api/down.ts';
import type { RunChoices } from '../../context/run.ts';
import { full, json, labCommand, type LabFlags, splitHost } from '../options.ts';
import { sessionFor } from '../session.ts';

export const command = labCommand(`
A guest to which lab cannot log in gets its shutdown from the hypervisor. If it does not react, lab powers it off.
If --host names a host of the lab, only this host stops, after its guests have moved to the other hosts.

Examples:
  lab down
  lab down --host host2`)
  .option('--dry-run', 'print what would be done, change nothing')
  .addOption(full())
  .addOption(json())
  .action((options: LabFlags & RunChoices) => {
    const { which, hostName } = splitHost(options);
    return bringDown(sessionFor(which), options, hostName);
  });
