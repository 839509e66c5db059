import type { Lab } from '../../../../config/lab.ts';
import { flatMapAsync } from '../../../../util/async-arrays.ts';
import type { HostReader } from '../../../../model/host.ts';
import type { HostReaders } from '../../../../model/step.ts';
import { toFullUnitName } from '../../units.ts';
import { unitJournalArgv, isLineFromLastFailure, readDiagnosticOutput } from '../../../../steps/diagnostics.ts';
import { findRespondingNode } from '../fencing/fenced-guests.ts';

/* Diagnostics for resources that do not start, where Pacemaker only reports "failed". */

/**
 * Reads a resource's logs on a guest: its unit's journal, or its agent's output and results.
 * @param agent - such as `systemd:nginx`
 */
function readResourceLog(guest: HostReader, id: string, agent: string): Promise<readonly string[]> {
  const [, unit] = /^(?:systemd|service):(.+)/.exec(agent) ?? [];
  if (unit !== undefined)
    return readDiagnosticOutput(guest, unitJournalArgv(toFullUnitName(unit)), isLineFromLastFailure);
  const isAgentLine = (line: string) =>
    /^ERROR: /.test(line) || (line.includes(id) && / output |Result of (?!.*: ok$)/.test(line));
  return readDiagnosticOutput(guest, ['journalctl', '-u', 'pacemaker', '-n', '1000', '-o', 'cat'], isAgentLine);
}

/**
 * Creates the `diagnose` callback for a step that waits for resources. It shows each failed resource's log from one
 * guest where it failed, falling back to the cluster status.
 */
export const createResourceDiagnoser = (lab: Lab) => async (readers: HostReaders) => {
  const live = await findRespondingNode(readers, lab);
  if (!live) return readDiagnosticOutput(readers.host, unitJournalArgv('pacemaker'));
  const { online, unclean, failCounts, agents } = live.state;
  const guests = lab.guests.filter(({ name }) => online.includes(name) && !unclean.includes(name));
  const logged = await flatMapAsync([...agents], async ([id, agent]) => {
    const guest = guests.find(({ name }) => failCounts.has(`${id} on ${name}`));
    return guest ? readResourceLog(readers.on(guest.name), id, agent) : [];
  });
  return logged.length > 0 ? logged : readDiagnosticOutput(live.guest, ['crm_mon', '-1', '-rf']);
};
