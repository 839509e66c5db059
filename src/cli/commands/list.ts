import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { Command } from 'commander';
import { type ListedLab, listLabs } from '../../labs/list.ts';
import { findDefaultToolstackDriver } from '../../drivers/index.ts';
import { pluralize, formatBytes, formatTable } from '../../util/text.ts';
import { createJsonOption, type CommonCliOptions, createServerOption, type ServerOptions } from '../options.ts';
import { createTerminalSession } from '../session.ts';
import { printMessage } from '../layout.ts';
import { advise, labUp } from '../../model/hint.ts';
import { formatCliHint } from '../invocation.ts';
import { vmCapabilities } from '../../config/guest-capabilities.ts';

export const command = new Command()
  .addHelpText(
    'after',
    `
STATE is "running" if any guest is running, and "unknown" if the host does not respond within 3 s.
DISK excludes images that are shared between labs.

Examples:
  lab list
  lab list --json`,
  )
  .addOption(createServerOption())
  .addOption(createJsonOption())
  .action(async ({ host: servers, ...flags }: Omit<CommonCliOptions, 'host'> & ServerOptions) => {
    const { labs, others } = await listLabs(createTerminalSession(flags), servers);
    const lines = flags.json ? labs.map((lab) => JSON.stringify(lab)) : formatLabTable(labs);
    for (const line of lines) process.stdout.write(`${line}\n`);
    const notes = [
      ...new Set(labs.flatMap(({ why }) => why ?? [])),
      ...others.map(({ formatAccessHint }) => formatAccessHint()),
    ];
    for (const note of notes) printMessage(note);
  });

function formatLabTable(labs: readonly ListedLab[]): readonly string[] {
  if (labs.length === 0) return [formatCliHint(advise('no labs found; to create one, run: ', labUp))];
  const rows = labs.map((lab) => {
    const { name, state, guests, hypervisor, owner, disk } = lab;
    const host = lab.simulated ? 'simulated (--cookbook)' : lab.host;
    const kind = (findDefaultToolstackDriver(hypervisor)?.guestCapabilities ?? vmCapabilities).noun;
    return [
      name,
      state,
      guests === undefined ? '-' : pluralize(guests, kind),
      owner === undefined ? host : `${host} (owner: ${owner})`,
      formatDirectory(lab),
      disk === undefined ? '-' : formatBytes(disk),
    ];
  });
  return formatTable([['NAME', 'STATE', 'GUESTS', 'HOST', 'DIRECTORY', 'DISK'], ...rows]);
}

function formatDirectory({ directory }: ListedLab): string {
  if (directory === undefined) return '-';
  const short = `${directory}/`.startsWith(`${homedir()}/`) ? `~${directory.slice(homedir().length)}` : directory;
  return existsSync(directory) ? short : `${short} (missing)`;
}
