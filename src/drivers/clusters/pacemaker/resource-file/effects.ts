import { type Change, decodeText, type ResourceEffects } from '../../../../model/change.ts';
import type { HostReader } from '../../../../model/host.ts';
import { joinWithAnd } from '../../../../util/text.ts';

/** Extracts the stops and restarts from crm_simulate's transition summary. A move counts as a restart. */
export function parseInterruptions(output: string, removed: readonly string[]): ResourceEffects {
  const actions = [...output.matchAll(/^ *\* (Stop|Restart|Move) +([^\s:]+)\S* +\((?:[^)]* )?(\S+) +\)/gm)];
  const kept = actions.filter(([, , id = '']) => !removed.includes(id));
  const list = (verbs: readonly string[]) =>
    kept.flatMap(([, verb = '', id = '', node = '']) => (verbs.includes(verb) ? `${id} on ${node}` : []));
  return { stops: list(['Stop']), restarts: list(['Restart', 'Move']) };
}

function describeEffects(file: string, effects: ResourceEffects): string | undefined {
  const { removed: removes = [], stops = [], restarts = [] } = effects;
  const parts = Object.entries({ removes, stops, restarts }).filter(([, ids]) => ids.length > 0);
  if (parts.length === 0) return undefined;
  return `applying ${file} ${parts.map(([verb, ids]) => `${verb} ${joinWithAnd(ids)}`).join('; ')}`;
}

/**
 * Annotates the changes from `planCibUpdate` with the resources that they interrupt. Only Pacemaker's scheduler can
 * tell, because a constraint, a default or a stopped dependency may each stop a resource.
 * @param file - the name of the resource file
 * @param live - a node and its `cibadmin -Q` output; omitted if the cluster is not running
 */
export async function addResourceEffects(
  changes: readonly Change[],
  file: string,
  live?: { readonly node: HostReader; readonly cib: string },
): Promise<readonly Change[]> {
  const [write, replace] = changes;
  if (write?.is !== 'file' || replace?.is !== 'command') return changes;
  let resources = replace.resources ?? {};
  if (live) {
    const status = /<status>[^]*<\/status>/.exec(live.cib)?.[0];
    const input = decodeText(write.after).replace('<status/>', (empty) => status ?? empty);
    const { code, stdout } = await live.node.read(['crm_simulate', '--xml-pipe', '--run'], input);
    const unknown = `${file} may stop resources (crm_simulate exited with ${code})`;
    resources = { ...resources, ...(code === 0 ? parseInterruptions(stdout, resources.removed ?? []) : { unknown }) };
  }
  return [write, { ...replace, resources, notice: describeEffects(file, resources) }];
}
