import type { Lab } from '../../../../config/lab.ts';
import { parseXml } from '../../../../formats/xml.ts';
import { flatMapAsync } from '../../../../util/async-arrays.ts';
import type { HostReader } from '../../../../model/host.ts';
import type { HostReaders } from '../../../../model/step.ts';
import { toFullUnitName } from '../../units.ts';
import {
  type ConfiguredPrimitive,
  findElementsByTag,
  getElementId,
  getPrimitiveAndTemplate,
} from '../cib-attributes.ts';
import { unitJournalArgv, isLineFromLastFailure, readDiagnosticOutput } from '../../../../steps/diagnostics.ts';
import { findRespondingNode } from '../fencing/fenced-guests.ts';
import { readCib } from '../cib.ts';

/* Diagnostics for resources that do not start, where Pacemaker only reports "failed". */

/** Reads a resource's logs on a guest: its unit's journal, or its agent's output and results. */
function readResourceLog(guest: HostReader, configured: ConfiguredPrimitive): Promise<readonly string[]> {
  const { class: standard, type = '' } = getPrimitiveAndTemplate(configured).at(-1)?.attributes ?? {};
  if (standard === 'systemd' || standard === 'service')
    return readDiagnosticOutput(guest, unitJournalArgv(toFullUnitName(type)), isLineFromLastFailure);
  const id = getElementId(configured.primitive);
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
  const { online, unclean, failCounts } = live.state;
  const guests = lab.guests.filter(({ name }) => online.includes(name) && !unclean.includes(name));
  const cib = parseXml(await readCib(live.guest), 'cib', 'the CIB');
  const logged = await flatMapAsync(findElementsByTag(cib, 'primitive'), async (primitive) => {
    const guest = guests.find(({ name }) => failCounts.has(`${getElementId(primitive)} on ${name}`));
    return guest ? readResourceLog(readers.on(guest.name), { cib, primitive }) : [];
  });
  return logged.length > 0 ? logged : readDiagnosticOutput(live.guest, ['crm_mon', '-1', '-rf']);
};
