import { renderXmlElement } from '../../../formats/xml.ts';
import { quoteArgv } from '../../../model/quote.ts';
import { toInlineScript, sh } from '../../../model/sh.ts';
import type { ClusterAdminScripts, ResourceInstance } from '../cluster-tools.ts';
import type { UndoableScript } from '../inspection.ts';
import killResource from './kill-resource.py';
import verifyResourceKilledScript from './verify-resource-killed.sh';

const crmResourceScript = (action: string, { resource, guest }: Pick<ResourceInstance, 'resource' | 'guest'>) =>
  quoteArgv(['crm_resource', action, '--resource', resource, '--node', guest]);

/** Returns scripts that add and remove a constraint banning a resource from every node with the given attribute. */
export function banByAttributeScripts(
  attribute: string,
  { id, rsc }: Record<'id' | 'rsc', string>,
  role?: string,
): UndoableScript {
  const hasAttribute = renderXmlElement('expression', { id: `${id}-attribute`, attribute, operation: 'defined' });
  const rule = renderXmlElement('rule', { id: `${id}-rule`, role, score: '-INFINITY' }, [hasAttribute]);
  const constraint = renderXmlElement('rsc_location', { id, rsc }, [rule]).replace(/\n */g, '');
  const cibadmin = (...options: readonly string[]) =>
    quoteArgv(['cibadmin', ...options, '--scope', 'constraints', '--xml-text', constraint]);
  return [cibadmin('--modify', '--allow-create'), cibadmin('--delete')];
}

export const pacemakerAdminScripts: ClusterAdminScripts = {
  // The constraint depends on a transient node attribute, so a reboot lifts the ban even if the constraint cannot
  // be removed.
  ban({ outermost: rsc, isPromoted }) {
    const id = `lab-move-${rsc}`;
    const [add, remove] = banByAttributeScripts(id, { id, rsc }, isPromoted ? 'Promoted' : undefined);
    const attribute = quoteArgv(['crm_attribute', '--lifetime', 'reboot', '--name', id]);
    return [`${add} && ${attribute} --update yes`, `${attribute} --delete && ${remove}`];
  },
  standby: ['crm_standby --lifetime reboot --update on', 'crm_standby --lifetime reboot --delete'],
  leave: ['systemctl stop pacemaker corosync', 'systemctl start pacemaker'],
  fail: (instance) => [crmResourceScript('--fail', instance), crmResourceScript('--cleanup', instance)],
  cleanUp: (instance) => crmResourceScript('--cleanup', instance),
  kill: (instance) => [
    quoteArgv(['python3', '-c', toInlineScript(killResource), instance.resource]),
    crmResourceScript('--cleanup', instance),
  ],
  isDead: ({ resource }) => quoteArgv(sh(verifyResourceKilledScript, resource)),
};
