import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  assertIsScript,
  detectResourceFileFormat,
} from '../../../../src/drivers/clusters/pacemaker/resource-file/format.ts';
import { createResourceFileSource } from '../../../../src/drivers/clusters/pacemaker/resource-file/source.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';
import { runLab } from '../../../cli/in-process.ts';
import { createTempDirectory } from '../../../cli/process.ts';

const yaml = 'guests: [db1, db2]\ncluster: { resources: own }\n';

/** Creates a project directory whose resource file contains `text`. */
function createProject(text: string | Buffer): string {
  const directory = createTempDirectory();
  writeFileSync(join(directory, 'own'), text);
  writeFileSync(join(directory, 'lab.yaml'), yaml);
  return directory;
}

test.each([
  ['<configuration><!-- pcs cluster cib --></configuration>', 'xml', []],
  ['# the front\n\nprimitive lb systemd:haproxy', 'crm-show', ['crmsh']],
  ['node 1: molly\nnode 2: frederick', 'crm-show', ['crmsh']],
  ['configure\nprimitive lb systemd:haproxy\ncommit', 'crm-shell', ['crmsh']],
  ['group=web\npcs resource group add $group lb', 'sh', ['pcs']],
  ['PCS=/usr/sbin/pcs\n$PCS status', 'sh', ['pcs']],
  ['crm configure load update - << END\nprimitive lb systemd:haproxy\nEND', 'sh', ['crmsh']],
  ['#!/bin/bash\n# no pcs here\ncrm_resource --list; cibadmin -C -x pcs.xml', 'program', []],
])('%j has the format %s and adds %j to the image', (text, format, packages) => {
  expect(detectResourceFileFormat(text)).toBe(format);
  expect(parseLab(yaml, join(createProject(text), 'lab.yaml')).image.packages).toEqual(packages);
});

test.each([
  ['pcs config', 'Cluster Name: demo\nCorosync Nodes:\n db1 db2\n', '1:1'],
  ['pcs config with its prompt', '[root@db1 ~]# pcs config\nCluster Name: demo\n', '2:1'],
  ['pcs resource config', ' Resource: address (class=ocf provider=heartbeat type=IPaddr2)\n', '1:2'],
  ['pcs status', 'Cluster name: demo\nCluster Summary:\n  * Stack: corosync\n', '1:1'],
  ['pcs resource status', '  * address\t(ocf:heartbeat:IPaddr2):\t Started db1\n', '1:3'],
  ['crm status', 'Status of pacemakerd: Pacemaker is running\n', '1:1'],
])('rejects the output of %s immediately and suggests the correct command', async (_, text, position) => {
  const cwd = createProject(text);

  const { code, stderr } = await runLab(['up', '--host', `simulated:${cwd}/host`], { cwd });

  expect(stderr).toMatch(
    new RegExp(`own:${position}: this file looks like a pcs or crm report .*\n.*pcs cluster cib > resources.xml`),
  );
  expect(code).toBe(2);
});

/** Runs a dry run with this resource file. The project's directory is removed from the output. */
async function runDryRun(text: string | Buffer) {
  const cwd = createProject(text);
  const { code, stdout, stderr } = await runLab(['up', '--dry-run', '--full', '--host', 'simulated:host'], { cwd });
  return { code, stdout, stderr: stderr.replaceAll(`${cwd}/`, '') };
}

const xml = `<?xml version="1.0"?>
<configuration><resources>
  <primitive id="d" class="ocf" provider="heartbeat" type="Dummy" description="café&#10;Ticket:&#9;4711"/>
</resources></configuration>
`;

const savedForms = [
  ['CRLF', (text: string) => Buffer.from(text.replaceAll('\n', '\r\n'))],
  ['CR', (text: string) => Buffer.from(text.replaceAll('\n', '\r'))],
  ['a byte order mark', (text: string) => Buffer.from(`\uFEFF${text}`)],
  ['UTF-16 and CRLF', (text: string) => Buffer.from(`\uFEFF${text.replaceAll('\n', '\r\n')}`, 'utf16le')],
] as const;

test.each(savedForms)('a file with %s has the same text as a clean one, in every format', (_, save) => {
  for (const text of [xml, 'primitive d Dummy \\\n  description=é\n', '#!/bin/sh\npcs resource create d Dummy\n'])
    expect(parseLab(yaml, join(createProject(save(text)), 'lab.yaml')).resources?.text()).toBe(text);
});

test('an XML file in UTF-16 is planned as XML, and a value keeps its line break and tab', async () => {
  const { code, stdout } = await runDryRun(Buffer.from(`\uFEFF${xml}`, 'utf16le'));

  expect(stdout).toContain('description="café&#10;Ticket:&#9;4711"');
  expect(code).toBe(0);
});

test.each([
  ['Latin-1', Buffer.from(xml, 'latin1'), 'own:3:83: invalid UTF-8'],
  ['UTF-16 without a byte order mark', Buffer.from(xml, 'utf16le'), 'own:1:2: found a NUL byte'],
  ['XML after a prompt', `[root@db1 ~]# cibadmin -Q\n${xml}`, 'own:1:1: unexpected text before the XML on line 2'],
  ['a removed property', 'property \\\n is-managed-default=no', 'own:2: Pacemaker 2 removed is-managed-default'],
  ['a README', '# Notes\n\nUse pcs to add the address.\n', 'own:3:1: unknown format'],
])('%s is refused at its line', async (_, text, message) => {
  expect(await runDryRun(text)).toMatchObject({ code: 2, stderr: expect.stringContaining(message) as string });
});

test.each([
  `cibadmin -Q\n${xml}`,
  `$ ssh db1 cibadmin -Q\n${xml}`,
  `Warning: Permanently added 'db1' to the list of known hosts.\n${xml}`,
  '$ pcs resource create d Dummy',
  'totem {\n  version: 2\n}',
  'name=shop\nport=80',
  'guests: 2\ncluster: { resources: own }',
  '- name: add\n  command: pcs resource create d Dummy',
  '{\n  "resources": []\n}',
  'id,agent\nd,Dummy',
  'primtive d Dummy',
  'reboot',
  'pcs\u00A0resource create d Dummy',
])('%j is not taken for a script', (text) => {
  expect(() => assertIsScript(text, 'own')).toThrow(/^own:1:1: (unknown format|unexpected text)/);
});

test.each([
  'pcs resource create d Dummy',
  'sudo /usr/sbin/pcs resource create d Dummy',
  'set -u\nfor n in 1 2; do pcs resource create "d$n" Dummy; done',
  'PCS="/usr/sbin/pcs"\n"$PCS" resource create d Dummy',
  'Add() { crm configure primitive "$1" Dummy; }\nAdd d',
  '[ -d /srv ] && crm_attribute -n a -v b',
  '( pcs property set a=b )',
  `cat > /tmp/d.xml <<EOF\n${xml}EOF\ncibadmin --modify -x /tmp/d.xml`,
  `cibadmin --replace -X '\n<configuration/>'`,
  '. /root/resources.sh',
  'cd /root && ./resources.sh',
  '/usr/local/bin/resources',
  '"$HOME"/resources',
  'python3 /root/resources.py',
  'add-resources --all',
])('%j is a script', (text) => {
  expect(detectResourceFileFormat(text)).toBe('sh');
  expect(() => assertIsScript(text, 'own', ['add-resources'])).not.toThrow();
});

const load = (text: string) => createResourceFileSource(parseLab(yaml, join(createProject(text), 'lab.yaml')), []);
const stickiness = 'Pacemaker 2 removed default-resource-stickiness; use rsc_defaults resource-stickiness=100';
const renderProperty = (name: string, value: string) =>
  `<configuration><crm_config><cluster_property_set id="s">\n<nvpair id="p" name="${name}" value="${value}"/>\n` +
  '</cluster_property_set></crm_config></configuration>';

test.each([
  [
    'primitive d Dummy\nproperty o: \\\n  no-quorum-policy=ignore \\\n  default-resource-stickiness=100',
    `own:4: ${stickiness}`,
  ],
  ['configure\n  property default-resource-stickiness="100"\ncommit', `own:2: ${stickiness}`],
  ['true\nsudo pcs -f x property set default-resource-stickiness=100', `own:2: ${stickiness}`],
  [
    'crm configure property stonith_enabled=true',
    'own:1: Pacemaker 2 removed stonith_enabled; use stonith-enabled=true',
  ],
  ['property cluster-infrastructure="classic openais (with plugin)"', 'own:1: Pacemaker 2 does not run on classic'],
  ['property default_action_timeout=60s', 'use op_defaults timeout=60s'],
  [renderProperty('default-resource-stickiness', '100'), `own:2:1: ${stickiness}`],
  [renderProperty('expected-quorum-votes', '2'), 'own:2:1: Pacemaker 2 removed expected-quorum-votes; remove it'],
])('a removed property is named at its line: %j', (text, message) => {
  expect(() => load(text)).toThrow(message);
});

test.each([
  'property cluster-infrastructure=corosync # was stonith_enabled=true',
  'primitive d Dummy params stonith_action=off',
  'pcs property set default-resource-stickiness=',
  'if is_old; then\n  pcs property set default-resource-stickiness=100\nfi',
  renderProperty('cluster-infrastructure', 'cman'),
])('%j sets no removed property', (text) => {
  expect(() => load(text)).not.toThrow();
});

test('a no-break space between arguments is named, but is kept in quotes and comments', () => {
  expect(() => load('pcs resource create d Dummy \\\n  a=1\u00A0b=2')).toThrow('own:2:6: found a no-break space');
  expect(() => load('primitive\u00A0d Dummy')).toThrow('own:1:10: found a no-break space');
  expect(() => load('pcs resource create d Dummy a="1\u00A0km" # 2\u00A0km')).not.toThrow();
});
