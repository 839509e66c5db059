import { expect, test } from 'vitest';
import {
  assertSchemaAccepts,
  listDuplicateIds,
  listRepeatedSections,
} from '../../../../src/drivers/clusters/pacemaker/resource-file/schema-errors.ts';
import { parseUserConfiguration } from '../../../../src/drivers/clusters/pacemaker/resource-file/user-configuration.ts';
import type { HostReader } from '../../../../src/model/host.ts';

test('an ID that is used twice is reported at its second use, unlike references and node IDs', () => {
  const text = `<configuration>
  <nodes><node id="probe" uname="n1"/></nodes>
  <resources><primitive id="probe"/></resources>
  <constraints><rsc_location id="probe"><resource_set id="set"><resource_ref id="probe"/></resource_set></rsc_location>
  </constraints>
</configuration>`;

  expect(listDuplicateIds(parseUserConfiguration(text, 'export.xml'), text, 'export.xml')).toMatchObject([
    { place: { line: 4, column: 16 }, message: 'ID "probe" is already used by the <primitive> on line 3' },
  ]);
});

test.each(['crm_config', 'resources', 'constraints'])('a second <%s> is reported at its line', (name) => {
  const text = `<configuration>\n<${name}/>\n<nodes/>\n<${name}/>\n</configuration>`;

  expect(listRepeatedSections(parseUserConfiguration(text, 'own.xml'), text, 'own.xml')).toMatchObject([
    { place: { line: 4 }, message: `there is already a <${name}> section on line 2` },
  ]);
});

test('a schema error names its line in the user’s file, and the command that upgrades an old export', async () => {
  const operation = '<op id="web-start" requires="nothing"/>';
  const text = `<cib validate-with="pacemaker-1.1"><configuration>\n${operation}\n</configuration></cib>`;
  const merged = `<cib>\n<configuration>\n<primitive id="fence"/>\n${operation}\n</configuration></cib>`;
  // Recorded from Pacemaker 2.1.5.
  const stderr =
    'Entity: line 4: element op: Relax-NG validity error : Expecting an element meta_attributes, got nothing\n';
  const node = { name: 'n1', read: () => Promise.resolve({ stderr }) } as unknown as HostReader;

  await expect(assertSchemaAccepts(node, merged, text, 'export.xml')).rejects.toThrow(
    /^export\.xml:2:1: Pacemaker's schema rejects this <op>[^]*cibadmin --upgrade/,
  );
});
