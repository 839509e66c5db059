import { expect, test } from 'vitest';
import { filterLabToNodes } from '../../../../src/config/nodes.ts';
import { parseCibConfiguration, planCibUpdate } from '../../../../src/drivers/clusters/pacemaker/cib.ts';
import {
  describeIgnoredProperties,
  getEffectiveProperties,
  listPropertyPairs,
} from '../../../../src/drivers/clusters/pacemaker/cluster/properties.ts';
import { parseCrmMon } from '../../../../src/drivers/clusters/pacemaker/crm-mon.ts';
import {
  describeAdaptations,
  planFileChanges,
} from '../../../../src/drivers/clusters/pacemaker/resource-file/changes.ts';
import { createResourceFileContext } from '../../../../src/drivers/clusters/pacemaker/resource-file/context.ts';
import { renderFencingCibConfig } from '../../../../src/drivers/clusters/pacemaker/resource-file/desired-resources.ts';
import * as portable from '../../../../src/drivers/clusters/pacemaker/resource-file/portable-properties.ts';
import { createPropertyFix } from '../../../../src/drivers/clusters/pacemaker/cluster/property-fix.ts';
import { isMentionedInResourceFile } from '../../../../src/drivers/clusters/pacemaker/resource-file/scan.ts';
import { getDrivers } from '../../../../src/drivers/index.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';
import { type Change, decodeText } from '../../../../src/model/change.ts';
import type { Argv } from '../../../../src/model/host.ts';
import type { HostReaders } from '../../../../src/model/step.ts';
import { assertDefined } from '../../../../src/util/assert-defined.ts';

/** Renders a set from text such as `a=1 b=2`, with one pair per line. */
const renderSet = (pairs: string, id = 'cib-bootstrap-options', { score = '0', rule = '' } = {}) =>
  `<cluster_property_set id="${id}" score="${score}">${rule}` +
  `${pairs.replace(/(\S+)=(\S+)/g, `\n<nvpair id="${id}-$1" name="$1" value="$2"/>`)}</cluster_property_set>`;
const renderFile = (...sets: readonly string[]) =>
  `<configuration><crm_config>${sets.join('')}</crm_config></configuration>`;
const renderCib = (release: string, pairs = '', ...sets: readonly string[]) =>
  `<cib>${renderFile(renderSet(`dc-version=${release}-a3f44794f94 ${pairs}`), ...sets)}</cib>`;
const rule = '<rule id="nights"><date_expression id="d" operation="gt" start="2020-01-01"/></rule>';

const getValue = (cib: string, name: string) => getEffectiveProperties(parseCibConfiguration(cib)).get(name)?.value;
const listPairs = (cib: string) =>
  listPropertyPairs(parseCibConfiguration(cib))
    .filter(({ name }) => !/^(dc-version|lab-)/.test(name))
    .map(({ name, value }) => `${name}=${value}`);

function openFile(text: string, yaml = 'storage: none') {
  const resources = { path: '/own', name: 'own', text: () => text, mode: () => 0o644 };
  const lab = { ...filterLabToNodes(parseLab(`hypervisor: kvm\nguests: [n1, n2]\n${yaml}`, 'lab.yaml')), resources };
  return assertDefined(createResourceFileContext(lab, getDrivers(lab).fencing.agents(lab)), 'a resource file');
}

const getWritten = ([write]: readonly Change[]) => (write?.is === 'file' ? decodeText(write.after) : undefined);

/** Returns the CIB after a file has been applied. */
const apply = async (text: string, cib: string) =>
  getWritten(await planFileChanges(openFile(text), {} as HostReaders, [{ cib }])) ?? cib;

const renamedIn302 = [
  ['fencing-action', 'stonith-action', 'off', 'reboot'],
  ['fencing-enabled', 'stonith-enabled', 'false', 'true'],
  ['fencing-max-attempts', 'stonith-max-attempts', '3', '4'],
  ['fencing-reaction', 'fence-reaction', 'panic', 'stop'],
  ['fencing-timeout', 'stonith-timeout', '77s', '88s'],
  ['cancel-removed-actions', 'stop-orphan-actions', 'false', 'true'],
  ['stop-removed-resources', 'stop-orphan-resources', 'false', 'true'],
] as const;

test.each([...renamedIn302, ['fencing-watchdog-timeout', 'stonith-watchdog-timeout', '10s', '20s'] as const])(
  'since Pacemaker 3.0.2, %s overrides %s, even from a later set',
  (name, oldName, value, oldValue) => {
    const read = (release: string) =>
      getValue(renderCib(release, `${oldName}=${oldValue}`, renderSet(`${name}=${value}`, 'later')), oldName);
    expect(['2.1.5', '2.1.11', '3.0.1', '3.0.2', '3.0.10'].map(read)).toEqual([
      ...[oldValue, oldValue, oldValue],
      ...[value, value],
    ]);
  },
);

test.each(['transition-delay', 'join-integration-timeout', 'join-finalization-timeout'])(
  'before Pacemaker 3, %s falls back to its crmd- name',
  (name) => {
    const old = `crmd-${name.replace('join-', '')}=1s`;
    expect(getValue(renderCib('2.1.5', old), name)).toBe('1s');
    expect(getValue(renderCib('2.1.5', `${old} ${name}=2s`), name)).toBe('2s');
    expect(getValue(renderCib('3.0.0', old), name)).toBeUndefined();
  },
);

test('the bootstrap set comes first, then the others by score, and #default unsets a value', () => {
  const low = renderSet('a=low b=low c=low', 'low');
  const high = renderSet('a=high b=high c=#Default', 'high', { score: 'INFINITY' });
  const reference = '<cluster_property_set id="r"><nvpair id-ref="elsewhere"/></cluster_property_set>';
  const cib = `<cib>${renderFile(low, high, reference, renderSet('a=first d=#default'))}</cib>`.replace(
    '</configuration>',
    '<rsc_defaults><nvpair id="elsewhere" name="e" value="shared"/></rsc_defaults>$&',
  );
  expect(['a', 'b', 'c', 'd', 'e'].map((name) => getValue(cib, name))).toEqual([
    'first',
    'high',
    'low',
    undefined,
    'shared',
  ]);
});

test.each(renamedIn302)(
  'a file’s %s is applied as %s, for as long as the file has it',
  async (name, oldName, value) => {
    for (const release of ['2.1.5', '3.0.0', '3.0.3']) {
      const before = renderCib(release, 'stonith-enabled=true');
      const file = renderFile(renderSet(`${name}=${value}`));
      const after = await apply(file, before);
      expect(listPairs(after).filter((pair) => pair.startsWith(oldName) || pair.startsWith(name))).toEqual([
        `${oldName}=${value}`,
      ]);
      expect(await apply(file, after)).toBe(after);
      expect(listPairs(await apply('', after))).toEqual(['stonith-enabled=true']);
    }
  },
);

test.each([
  ['stonith-enabled=true fencing-enabled=false', 'stonith-enabled=false'],
  ['fencing-enabled=true stonith-enabled=false', 'stonith-enabled=true'],
  ['crmd-transition-delay=1s', 'transition-delay=1s'],
  ['crmd-transition-delay=1s transition-delay=2s', 'transition-delay=2s'],
  ['no-quorum-policy=Fence', 'no-quorum-policy=suicide'],
  ['stonith-action=poweroff', 'stonith-action=off'],
  ['my-own-property=fence', 'my-own-property=fence'],
])('a file with %s sets %s', async (pairs, expected) => {
  expect(listPairs(await apply(renderFile(renderSet(pairs)), renderCib('3.0.0')))).toEqual([expected]);
});

test.each([
  ['pcs property set fencing-enabled=false', 'pcs property set stonith-enabled=false'],
  ['  sudo pcs -f x property unset fencing-timeout', '  sudo pcs -f x property unset stonith-timeout'],
  ['crm configure property fencing-timeout=$t', 'crm configure property stonith-timeout=$t'],
  [
    'property cib-bootstrap-options: \\\n\tno-quorum-policy="fence" \\\n\tpriority-fencing-delay=5s',
    'property cib-bootstrap-options: \\\n\tno-quorum-policy="suicide" \\\n\tpriority-fencing-delay=5s',
  ],
])('%s is respelled before pcs or crm sees it', (script, text) => {
  expect(portable.translateScriptProperties(script)).toEqual({ text, translated: [expect.stringContaining(' as ')] });
});

test.each([
  'pcs resource create d Dummy fencing-enabled=false',
  'pcs property set my-fencing-enabled=1 note=fencing-enabled',
  'crm configure property fencing-enabled=false\ncrm configure property stonith-enabled=true',
])('%s runs as written', (text) => {
  expect(portable.translateScriptProperties(text)).toEqual({ text, translated: [] });
});

test('a script runs with the portable names, and so does the result of one that bypasses pcs', async () => {
  const { source } = openFile('pcs property set fencing-enabled=false\ncrm_attribute -n fencing-action -v off');
  const run = (argv: Argv, input = '') => {
    const [scratch = '', script] = input.split('\n');
    expect(script).toBe('pcs property set stonith-enabled=false');
    const properties = `<crm_config>${renderSet('stonith-enabled=false fencing-action=off')}</crm_config>`;
    const stdout = `called:1:0:${btoa('pcs property set')}:\n${scratch.replace('<crm_config/>', properties)}`;
    return Promise.resolve({ argv, code: 0, stdout, stderr: '' });
  };

  const { configuration, translated } = await assertDefined(source.commands, 'a script').dryRun(run);

  expect(listPairs(`<cib>${configuration}</cib>`)).toEqual(['stonith-enabled=false', 'stonith-action=off']);
  expect(translated).toEqual(['fencing-enabled as stonith-enabled', 'fencing-action as stonith-action']);
});

test('lab up reports what it respells', () => {
  const file = openFile(renderFile(renderSet('fencing-enabled=true no-quorum-policy=fence batch-limit=3')));
  expect(describeAdaptations(file, assertDefined(file.source.known, 'an XML file'))).toEqual([
    'own: treating fencing-enabled as stonith-enabled and no-quorum-policy=fence as no-quorum-policy=suicide, ' +
      'which all supported versions of Pacemaker accept',
  ]);
});

test('a file is refused if a rule decides between two names of a property', () => {
  const file = renderFile(renderSet('stonith-timeout=60s'), renderSet('fencing-timeout=90s', 'night', { rule }));
  expect(() => openFile(file)).toThrow('own:2:1: stonith-timeout is also set as fencing-timeout, in a set with a rule');
});

test.each(['stonith-enabled=OFF', 'fencing-enabled=n', 'fencing-enabled=0 stonith-enabled=true'])(
  '%s is refused with a shared disk',
  (pairs) => {
    expect(() => openFile(renderFile(renderSet(pairs)), '')).toThrow('own:2:1: fencing cannot be disabled');
  },
);

test('an overridden stonith-enabled=false is accepted with a shared disk', () => {
  const { source } = openFile(renderFile(renderSet('stonith-enabled=false fencing-enabled=true')), '');
  expect(source.known?.configuration).not.toContain('-enabled');
});

test.each(['stonith-watchdog-timeout', 'fencing-watchdog-timeout'])('%s is omitted without a quorum disk', (name) => {
  const file = openFile(renderFile(renderSet(`${name}=10s`)));
  expect(file.source.known?.configuration).not.toContain('watchdog');
  expect(isMentionedInResourceFile(file.lab, 'stonith-watchdog-timeout')).toBe(true);
});

test.each([
  ['XML', renderFile(renderSet('fencing-enabled=false')), 'fencing-enabled'],
  ['a script', 'pcs property set batch-limit=3 stonith-enabled=false', 'stonith-enabled'],
  ['crm syntax', 'property cib-bootstrap-options: \\\n  stonith-enabled="no"', 'stonith-enabled'],
])('if %s disables fencing, the fix is to edit the file', (_, text, name) => {
  const { message, command, change } = createPropertyFix(openFile(text).lab, 'stonith-enabled', 'true');

  expect([message, String(command), change]).toEqual([`apply own once it sets ${name} to true`, 'lab up', undefined]);
});

test.each([renderFile(renderSet('stonith-enabled=true')), `<!-- stonith-enabled=false -->\n${renderFile()}`])(
  'otherwise, the fix changes the cluster (%#)',
  (text) => {
    const { command } = createPropertyFix(openFile(text).lab, 'stonith-enabled', 'true');

    expect(command).toBe('crm_attribute --name stonith-enabled --update true');
  },
);

test.each([
  ['node-pending-timeout', '2.1.5', 'added in 2.1.7', '2.1.10'],
  ['fence-remote-without-quorum', '2.1.5', 'added in 2.1.10', '2.1.10'],
  ['fence-remote-without-quorum', '3.0.0', 'added in 3.0.1', '3.0.1'],
  ['remove-after-stop', '3.0.0', 'removed in 3.0.0', '2.1.11'],
  ['cluster-ipc-limit', '3.0.3', 'removed in 3.0.2', '3.0.1'],
])('%s is refused on Pacemaker %s, because it was %s', async (name, release, reason, supported) => {
  const file = `<!-- ${name} -->\n${renderFile(renderSet(`${name}=1`))}`;
  await expect(apply(file, renderCib(release))).rejects.toThrow(
    `own:3: the guests' Pacemaker ${release} ignores ${name}, which was ${reason}`,
  );
  expect(listPairs(await apply(file, renderCib(supported)))).toEqual([`${name}=1`]);
});

test.each([
  ['3.0.3', ['stonith-enabled=true', 'fencing-enabled=true']],
  ['2.1.5', ['stonith-enabled=true', 'fencing-enabled=false']],
])('on Pacemaker %s, the file corrects a manually set name only if that takes effect', async (release, expected) => {
  const cib = renderCib(release, 'stonith-enabled=false fencing-enabled=false');
  expect(listPairs(await apply(renderFile(renderSet('stonith-enabled=true')), cib))).toEqual(expected);
});

test('lab’s fencing defaults leave manually set properties alone, under either name', () => {
  const { lab, agents } = openFile('');
  const pairs = 'stonith-enabled=true fencing-enabled=false fencing-timeout=9s';
  const cib = renderCib('3.0.3', pairs);
  const after = getWritten(planCibUpdate('fencing', renderFencingCibConfig(lab, agents, cib), cib)) ?? '';
  expect(listPairs(after)).toEqual([...pairs.split(' '), 'no-quorum-policy=freeze']);
});

test('a name that the cluster ignores is explained', () => {
  const describe = (release: string) =>
    describeIgnoredProperties(parseCibConfiguration(renderCib(release, 'fencing-enabled=false my-own=1')));
  expect(describe('3.0.0')).toEqual(['Pacemaker 3.0.0 ignores fencing-enabled; use stonith-enabled']);
  expect(describe('3.0.2')).toEqual([]);
});

test.each([
  ['stonith-enabled="false"', 'stonith-enabled'],
  ['fencing-enabled="false" stonith-enabled="false"', 'fencing-enabled'],
])('if crm_mon reports %s, the fix sets %s', (options, name) => {
  const { switchedOff } = parseCrmMon(
    `<pacemaker-result><summary><cluster_options ${options}/></summary></pacemaker-result>`,
  );
  expect(switchedOff).toMatchObject([{ name: 'stonith-enabled', revert: { name, value: 'true' } }]);
});
