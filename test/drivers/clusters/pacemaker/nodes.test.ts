import { expect, test } from 'vitest';
import { renderCorosyncConf } from '../../../../src/drivers/clusters/pacemaker/cluster/corosync-conf.ts';
import { ensureCorosyncNodeList } from '../../../../src/drivers/clusters/pacemaker/cluster/nodes.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';
import { addMarkerChecksum } from '../../../../src/formats/ownership-marker.ts';
import type { Argv, HostReader } from '../../../../src/model/host.ts';

/** Fakes a guest that has this corosync.conf but is not running corosync. */
function fakeGuest(name: string, conf: string): HostReader {
  const read = async (argv: Argv) => ({ argv, code: 1, stdout: '', stderr: '' });
  return { name, read, readFile: async () => Buffer.from(conf) } as Partial<HostReader> as HostReader;
}

test('a node with only managed settings inherits the lines that the user added on another node', async () => {
  const lab = parseLab('guests: {anna: {}, berta: {}}', 'lab.yaml');
  const managedConf = addMarkerChecksum(renderCorosyncConf(lab));
  const userConf = managedConf.replace('logging {', 'logging {\n    debug: on');
  const step = ensureCorosyncNodeList('berta', lab);

  const changes = await step.plan({ host: fakeGuest('berta', managedConf), on: (name) => fakeGuest(name, userConf) });

  expect(changes).toMatchObject([{ path: '/etc/corosync/corosync.conf', after: Buffer.from(userConf) }]);
});
