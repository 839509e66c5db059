import { Option } from 'commander';
import { getGuestByName } from '../../config/lab.ts';
import { withExistingLabContext } from '../../labs/existing-lab.ts';
import { assertLabExists } from '../../labs/lab-not-found.ts';
import { emitNotice } from '../../labs/session.ts';
import {
  followJournals,
  listHostAndGuestNames,
  maxJournalLines,
  readJournals,
  formatLogEntry,
} from '../../experiment/observer/logs/logs.ts';
import type { ReportLogEntry } from '../../experiment/history/log-entry.ts';
import { prepareLogsDirectory, saveLogBundle } from '../../experiment/run/saved-logs.ts';
import { createStdoutClosedSignal } from '../exit.ts';
import { createJsonOption, createLabCliCommand, type CommonCliOptions } from '../options.ts';
import { readProgressLine } from '../progress-line.ts';
import { createTerminalSession } from '../session.ts';
import { type LabContext, assertRealGuests } from '../../labs/context.ts';

interface Options extends CommonCliOptions {
  readonly follow?: boolean;
  readonly output?: string;
}

export const command = createLabCliCommand(`
Prints the last ${maxJournalLines} lines of each systemd journal, or of /var/log/messages on RHEL 5.
Times are in UTC.
Secrets are redacted.

Examples:
  lab logs | grep -i fenc
  lab logs molly --follow
  lab logs --output bug-report`)
  .argument('[guest]', 'guest or host name (default: all)')
  .option('--follow', 'stream new log entries until interrupted')
  .addOption(new Option('--output <DIR>', 'save logs and diagnostics for a bug report').conflicts(['follow', 'json']))
  .addOption(createJsonOption())
  .action((name: string | undefined, options: Options) =>
    withExistingLabContext(createTerminalSession(options), async (context) => {
      const all = listHostAndGuestNames(context);
      if (name !== undefined && !all.includes(name)) getGuestByName(context.lab, name);
      assertRealGuests(context, 'lab logs', 'has no logs');
      await assertLabExists(context);
      const names = name === undefined ? all : [name];
      if (options.output === undefined) return printLogs(context, names, options);
      prepareLogsDirectory(options.output);
      await saveLogBundle(context, options.output, names);
      process.stdout.write(
        `Saved the logs to ${options.output}. Passwords are redacted, but review the files before sharing them.\n`,
      );
    }),
  );

const formatJsonEntry = ({ at, from, text }: ReportLogEntry) =>
  `${JSON.stringify({ at: new Date(at).toISOString(), from, text })}\n`;

async function printLogs(context: LabContext, names: readonly string[], options: Options): Promise<void> {
  const format = options.json ? formatJsonEntry : formatLogEntry;
  const closed = createStdoutClosedSignal();
  const startedAt = Date.now();
  const { entries, unread } = await readJournals(context, names);
  readProgressLine.hide(true);
  const past = options.follow ? entries.filter(({ at }) => at < startedAt) : entries;
  process.stdout.write(past.map(format).join(''));
  for (const message of unread) emitNotice(context.session, message);
  if (options.follow)
    for await (const entry of followJournals(context, names, startedAt, closed)) process.stdout.write(format(entry));
  else if (unread.length === names.length) process.exitCode = 1;
}
