import type { Lab } from '../../../config/lab.ts';
import { getDrivers } from '../../../drivers/index.ts';
import type { Argv, HostName } from '../../../model/host.ts';
import { toInlineScript } from '../../../model/sh.ts';
import readSyslogProgram from './read-syslog.pl';

/**
 * Returns the command that prints a host's or guest's journal in the format that `HostJournal` parses. Without
 * systemd, the journal is /var/log/messages. Both commands accept --lines, --since, --follow and --no-tail.
 * @param units - patterns such as `fence_*` that select units or, without systemd, programs; default: all
 */
export function buildJournalArgv(lab: Lab, name: HostName, units: readonly string[] = []): Argv {
  const { lacksSystemd } = lab.hosts.find((host) => host.name === name) ?? getDrivers(lab).system;
  const filters = units.map((unit) => `--unit=${unit}`);
  return lacksSystemd
    ? ['perl', '-e', toInlineScript(readSyslogProgram), '/var/log/messages', ...filters]
    : ['journalctl', '--all', '--quiet', '--output=short-unix', ...filters];
}
