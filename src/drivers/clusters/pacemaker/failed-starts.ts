import { type Element, parseXml } from '../../../formats/xml.ts';
import { quoteWord } from '../../../hosts/quote.ts';
import { flatMapAsync } from '../../../model/at-once.ts';
import type { Reader } from '../../../model/host.ts';
import { withAnd } from '../../../model/text.ts';
import { agentOf } from './agent-calls.ts';
import { elementsNamed, idOf } from './resources.ts';

/* What lab adds if a resource does not start, and Pacemaker says only "failed". */

async function adviceFor(guest: Reader, cib: Element, primitive: Element): Promise<readonly string[]> {
  const agent = agentOf({ cib, primitive });
  if (typeof agent === 'string') return [];
  const id = idOf(primitive);
  if (agent.unit !== undefined)
    return [`to see why ${id} does not start: lab ssh ${guest.name} -- journalctl -u ${quoteWord(agent.unit)}`];
  // An export names the cards of real servers. IPaddr2 takes a label after a colon (ocf_heartbeat_IPaddr2(7)).
  const card = agent.parameters.get('nic')?.replace(/:.*/, '');
  if (!card) return [];
  const cards = (await guest.list('/sys/class/net')) ?? [];
  if (cards.includes(card)) return [];
  const has = `${guest.name} has only ${withAnd(cards.filter((one) => one !== 'lo'))}`;
  return [`${id} has nic=${card}, but ${has}: change or remove nic in your file`];
}

/**
 * Tells why these resources do not start, or where to look.
 * @param configured the output of `cibadmin --query`
 */
export function adviceOnStarts(guest: Reader, configured: string, ids: readonly string[]): Promise<readonly string[]> {
  const cib = parseXml(configured, 'cib', 'the CIB');
  const failed = elementsNamed(cib, 'primitive').filter((primitive) => ids.includes(idOf(primitive)));
  return flatMapAsync(failed, (primitive) => adviceFor(guest, cib, primitive));
}
