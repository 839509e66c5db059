import { type Element, findElement, getChildElements } from '../../../../formats/xml.ts';
import type { HostReader } from '../../../../model/host.ts';
import { listNodesRunningResource } from '../../resource-locations.ts';
import { findElementsByTag, getElementId, parseCibScore } from '../cib-attributes.ts';
import { parseCibConfiguration } from '../cib.ts';
import { type PacemakerState, parseSimulatedState } from '../crm-mon.ts';
import { listLinkedPrimitives } from '../resource-file/links.ts';
import { TrialCib } from '../trial-cib.ts';

/*
 * A resource is stopped on purpose if the scheduler would not run it even under the best conditions: nothing has
 * failed, every rule about a node's condition is satisfied, and every agent offers to be promoted. What remains are the
 * settings with which an administrator stops things, such as target-role, standby, bans and tickets.
 */

/** Whether a primitive is not running anywhere or, if it is promotable, not promoted anywhere. */
const isInactive = (state: PacemakerState, id: string): boolean =>
  listNodesRunningResource(state, id, state.promotable.includes(id)).length === 0;

/** Whether a rule reacts to a node's condition, such as its connectivity. Built-in attributes start with `#`. */
const isConditional = (rule: Element): boolean =>
  'score-attribute' in rule.attributes ||
  findElementsByTag(rule, 'expression').some(({ attributes }) => !attributes.attribute?.startsWith('#'));

/** Makes a conditional rule allow every node, or ban none. */
function satisfyRule(trial: TrialCib, rule: Element): void {
  const isBan = parseCibScore(rule.attributes.score) < 0;
  trial.editor.set(rule, { 'score-attribute': undefined, score: isBan ? '-1' : '1' });
  for (const condition of getChildElements(rule)) trial.editor.remove(condition);
  trial.add(rule, 'expression', { attribute: '#uname', operation: isBan ? 'not_defined' : 'defined' });
}

function buildBestCaseCib(cib: string, isLeftover: (id: string) => boolean): TrialCib {
  const trial = new TrialCib(cib, ['symmetric-cluster']);
  for (const location of getChildElements(trial.getSection('constraints'), 'rsc_location'))
    if (isLeftover(getElementId(location))) trial.editor.remove(location);
    else for (const rule of getChildElements(location, 'rule').filter(isConditional)) satisfyRule(trial, rule);
  trial.addPromotionScores();
  return trial;
}

/** Makes the orders and colocations ineffective. They are not removed, since an `id-ref` may point to their sets. */
function unlinkResources(trial: TrialCib): void {
  const constraints = findElement(trial.configuration, 'constraints');
  for (const link of [
    ...getChildElements(constraints, 'rsc_order'),
    ...getChildElements(constraints, 'rsc_colocation'),
  ])
    for (const item of [link, ...getChildElements(link, 'resource_set').filter((set) => 'id' in set.attributes)])
      trial.editor.set(item, { kind: undefined, score: '0' });
}

/** Lists the primitives that the scheduler would leave inactive. If it gives no answer, it vouches for none. */
async function listLeftInactive(host: HostReader, trial: TrialCib, ids: readonly string[]): Promise<readonly string[]> {
  const { stdout } = await host.read(['crm_simulate', '--xml-pipe', '--simulate', '--output-as=xml'], trial.toString());
  const result = parseSimulatedState(stdout);
  return result ? ids.filter((id) => isInactive(result, id)) : [];
}

/** The inactive primitives that the configuration keeps from starting or from being promoted. */
export interface BlockedResources {
  /** Those that are inactive on purpose, directly or through one that they depend on. */
  readonly heldBack: readonly string[];
  /** Those whose constraints contradict each other, so that waiting for them is pointless. */
  readonly unplaceable: readonly string[];
}

/**
 * Asks the scheduler which inactive primitives would stay inactive under the best conditions.
 * @param cib - the output of `cibadmin --query`
 * @param isLeftover - whether a constraint was left behind by a command, and so shows no intention
 */
export async function readBlockedResources(
  host: HostReader,
  state: PacemakerState,
  cib: string,
  isLeftover: (id: string) => boolean,
): Promise<BlockedResources> {
  const { runs, fenceDevices, broken, disabled } = state;
  const inactive = [...runs.keys()].filter(
    (id) => isInactive(state, id) && !fenceDevices.includes(id) && !broken.includes(id),
  );
  if (inactive.every((id) => disabled.includes(id))) return { heldBack: inactive, unplaceable: [] };

  const unlinked = buildBestCaseCib(cib, isLeftover);
  unlinkResources(unlinked);
  const direct = await listLeftInactive(host, unlinked, inactive);

  const others = inactive.filter((id) => !direct.includes(id));
  if (others.length === 0) return { heldBack: direct, unplaceable: [] };

  const indirect = await listLeftInactive(host, buildBestCaseCib(cib, isLeftover), others);
  const configuration = parseCibConfiguration(cib);
  const linked = new Set(direct.flatMap((id) => listLinkedPrimitives(configuration, id)));
  return {
    heldBack: [...direct, ...indirect.filter((id) => linked.has(id))],
    unplaceable: indirect.filter((id) => !linked.has(id)),
  };
}
