import { expect, test } from 'vitest';
import {
  canReloadCorosyncConf,
  mergeCorosyncConf,
} from '../../../../src/drivers/clusters/pacemaker/cluster/corosync-conf.ts';
import { decodeText } from '../../../../src/model/change.ts';
import { createRunningLab } from '../../../simulator/world.ts';
import { renderTestCorosyncConf } from './corosync-conf-fixture.ts';

const renderConf = (...names: readonly string[]) =>
  renderTestCorosyncConf({
    name: 'lolcats',
    guests: names.map((name, n) => ({ name, nodeId: n + 1, address: `10.0.0.${n + 1}` })),
    cluster: { token: 4000 },
  });

// As `pcs quorum device add` writes it: without comments and two_node.
const device = 'device {\n        model: net\n        net {\n            host: 10.0.0.9\n        }\n    }\n';
const editedByPcs = renderConf('a', 'b').replace('two_node: 1\n', device).replace(/^}/gm, '}\n');

// As `crm cluster init qdevice` writes it, with tabs.
const editedByCrm = editedByPcs.replace('quorum {\n', 'quorum {\n\ttwo_node: 0\n');
const withLine = (line: string, addition: string) => renderConf('a', 'b').replace(line, `${line}\n${addition}`);

test.each([
  ['a quorum device added by pcs', editedByPcs],
  ['a quorum device added by crm', editedByCrm],
  ['a log file', withLine('timestamp: on', 'logfile: /var/log/corosync.log')],
  ['a custom section', `${renderConf('a', 'b')}system {\n    sched_rr: no\n}\n`],
  ['a link priority', withLine('linknumber: 0', 'knet_link_priority: 10')],
  ['a link port', withLine('linknumber: 0', 'mcastport: 5505')],
  ['a node’s votes', withLine('nodeid: 2', 'quorum_votes: 2')],
  ['a node’s second address', withLine('nodeid: 2', 'ring1_addr: 10.1.0.2')],
  ['wait_for_all (not set in lab.yaml)', withLine('two_node: 1', 'wait_for_all: 0')],
  ['debug: off (the default)', withLine('timestamp: on', 'debug: off')],
  ['two loggers', withLine('timestamp: on', 'logger_subsys {\nsubsys: QUORUM\n}\nlogger_subsys {\nsubsys: TOTEM\n}')],
  [
    'different formatting',
    renderConf('a', 'b').replace('token: 4000', 'token:04000').replace('nodelist {', '# nodes\nnodelist{'),
  ],
])('preserves %s in corosync.conf', (_, existing) =>
  expect(mergeCorosyncConf(existing, renderConf('a', 'b'))).toBe(existing),
);

test('preserves two_node: 0, which crmsh writes even for three guests', () => {
  const existing = renderConf('a', 'b', 'c').replace('quorum {\n', 'quorum {\n\ttwo_node: 0\n');
  expect(mergeCorosyncConf(existing, renderConf('a', 'b', 'c'))).toBe(existing);
});

test('preserves manual additions next to a changed setting', () => {
  const existing = withLine('linknumber: 0', 'mcastport: 5505').replace('token: 4000', 'token: 1000');
  expect(mergeCorosyncConf(existing, renderConf('a', 'b'))).toBe(
    withLine('knet_ping_interval: 1000', '        mcastport: 5505'),
  );
});

test('removes obsolete managed content, including manual additions to it', () => {
  const guests = ['a', 'b', 'c'].map((name, n) => ({
    name,
    nodeId: n + 1,
    address: `192.168.77.${n + 11}`,
  }));
  const cluster = { token: 4000, consensus: 9000, last_man_standing: true };
  const previous = renderTestCorosyncConf({ name: 'lolcats', guests, cluster, hasSecondLink: true });
  expect(previous).toMatch(/linknumber: 1[^]*ring1_addr: 10.1.0.13/);
  const existing = previous
    .replace('nodeid: 3', 'nodeid: 3\n        quorum_votes: 2')
    .replace('linknumber: 1', 'linknumber: 1\n mcastport: 5506');
  const desired = renderTestCorosyncConf({
    name: 'lolcats',
    guests: guests.slice(0, 2),
    cluster: { token: 4000 },
  });
  expect(mergeCorosyncConf(existing, desired)).toBe(desired);
});

test('lab up preserves a running guest’s quorum device', async () => {
  const { hosts, up } = await createRunningLab();
  const [molly, path] = [hosts.host('molly'), '/etc/corosync/corosync.conf'];
  const changed = decodeText(await molly.readFile(path))?.replace('two_node: 1\n', device);
  await molly.writeFile(path, Buffer.from(changed ?? ''), 0o644);
  expect((await up()).summary).toMatchObject({ changed: 0, failed: 0 });
  expect(decodeText(await molly.readFile(path))).toBe(changed);
});

test.each([
  ['pcs', editedByPcs],
  ['crm', editedByCrm],
])('a new guest joins a cluster with a quorum device added by %s', (_, existing) => {
  const merged = mergeCorosyncConf(existing, renderConf('a', 'b', 'c'));
  expect(merged).toContain(device);
  expect(merged).toContain('name: c');
  expect(canReloadCorosyncConf(existing, merged)).toBe(true);
});

test('does not preserve a setting that lab.yaml controls', () => {
  const existing = editedByPcs.replace('token: 4000', 'token: 1000');
  const merged = mergeCorosyncConf(existing, renderConf('a', 'b'));
  expect(merged).toContain('token: 4000');
  expect(canReloadCorosyncConf(existing, merged)).toBe(false);
});

test('tolerates unbalanced brackets and JavaScript special characters', () => {
  const text = renderConf('a', 'b');
  expect(mergeCorosyncConf(`}\n${text}`, text)).toContain('name: b');
  expect(mergeCorosyncConf('a {\n'.repeat(100_000), text)).toContain('name: b');
  const existing = text.replace('token: 4000', () => 'token: 1000\n    interface_name: $&');
  expect(mergeCorosyncConf(existing, text)).toContain('interface_name: $&\n');
});

const renderContainerConf = (count: number, consensus?: number) =>
  renderTestCorosyncConf({
    name: 'lolcats',
    guests: ['a', 'b', 'c'].slice(0, count).map((name, n) => ({ name, nodeId: n + 1, address: `10.0.0.${n + 1}` })),
    cluster: { token: 3000, consensus },
    hasContainers: true,
  });

test('only a two-container cluster has a short consensus timeout, and lab.yaml can override it', () => {
  expect(renderContainerConf(2)).toContain('consensus: 1000\n');
  expect(renderContainerConf(2, 3600)).toContain('consensus: 3600\n');
  expect(renderContainerConf(3) + renderConf('a', 'b')).not.toContain('consensus');
});

test('adding a third container to a running pair removes the short consensus timeout', () => {
  const merged = mergeCorosyncConf(renderContainerConf(2), renderContainerConf(3));

  expect(merged).not.toContain('consensus');
  expect(canReloadCorosyncConf(renderContainerConf(2), merged)).toBe(true);
});

test('changing consensus in lab.yaml requires a restart', () => {
  expect(canReloadCorosyncConf(renderContainerConf(2), renderContainerConf(2, 3600))).toBe(false);
});
