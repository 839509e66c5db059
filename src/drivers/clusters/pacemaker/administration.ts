import { element } from '../../../formats/xml.ts';
import { quote } from '../../../hosts/quote.ts';
import type { Administration, Instance } from '../cluster-driver.ts';
import { storageIds } from './wanted-resources.ts';

/**
 * Kills the processes of the resource $0. If it is a unit of systemd, systemd knows them. Otherwise they have the variable that Pacemaker gave to
 * their agent (OCF Resource Agent API), unless they have overwritten their environment. The instances of a clone may be named db:0, db:1 …
 * A monitor that is running has this variable too, and also an interval. The script spares it, because the monitor shall notice the kill.
 * The script drops two errors: cibadmin fails if the resource is no unit, and kill fails for a process that has ended meanwhile.
 */
const kill = `unit=$(cibadmin --query --xpath "//primitive[@id='$0'][@class='systemd' or @class='service']" 2> /dev/null |
  sed -n '1s/.* type="\\([^"]*\\)".*/\\1/p')
[ -z "$unit" ] || exec systemctl kill --signal=KILL "$unit"
pids=$(grep -lszxE "OCF_RESOURCE_INSTANCE=$0(:[0-9]+)?" /proc/[0-9]*/environ |
  xargs -r grep -Lsz '^OCF_RESKEY_CRM_meta_interval=[1-9]' | cut -d / -f 3)
[ -n "$pids" ] || { echo "found no process of $0; lab fault kill-process takes the name of a process" >&2; exit 1; }
kill -KILL $pids 2> /dev/null
exit 0`;

const crmResource = (action: string, { resource, guest }: Instance) =>
  quote(['crm_resource', action, '--resource', resource, '--node', guest]);

export const administration: Administration = {
  // The constraint counts only while the node has an attribute. So a restart of the guest ends the ban, also if lab cannot remove the constraint.
  ban({ outermost: rsc, isPromoted }) {
    const id = `lab-move-${rsc}`;
    const hasAttribute = element('expression', { id: `${id}-attribute`, attribute: id, operation: 'defined' });
    const role = isPromoted ? 'Promoted' : undefined;
    const rule = element('rule', { id: `${id}-rule`, role, score: '-INFINITY' }, [hasAttribute]);
    const constraint = element('rsc_location', { id, rsc }, [rule]).replace(/\n */g, '');
    const cibadmin = (...options: readonly string[]) =>
      quote(['cibadmin', ...options, '--scope', 'constraints', '--xml-text', constraint]);
    const attribute = quote(['crm_attribute', '--lifetime', 'reboot', '--name', id]);
    return [
      `${cibadmin('--modify', '--allow-create')} && ${attribute} --update yes`,
      `${attribute} --delete && ${cibadmin('--delete')}`,
    ];
  },
  standby: ['crm_standby --lifetime reboot --update on', 'crm_standby --lifetime reboot --delete'],
  leave: ['systemctl stop pacemaker corosync', 'systemctl start pacemaker'],
  fail: (instance) => [crmResource('--fail', instance), crmResource('--cleanup', instance)],
  kill: (instance) => [quote(['sh', '-c', kill, instance.resource]), crmResource('--cleanup', instance)],
  storage: Object.values(storageIds),
};
