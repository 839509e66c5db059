import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { followTcpProbe, buildTcpProbeArgv } from '../../../src/experiment/clients/tcp-probe.ts';
import type { RecordedRequests } from '../../../src/experiment/history/requests.ts';
import { collectRequests } from '../../../src/experiment/run/measurement.ts';
import { checkRequests } from '../../../src/experiment/verdict/checkers/all.ts';
import { listScenarioOutages } from '../../../src/experiment/verdict/measure.ts';

test('the probe records one endpoint’s outage although another stays up, and sends nothing', async () => {
  let received = 0;
  const listen = async () => {
    const server = createServer((socket) => socket.on('data', ({ length }) => (received += length)));
    onTestFinished(() => void server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    return { server, port, endpoint: `127.0.0.1:${port}` };
  };
  const [proxy, db] = [await listen(), await listen()];
  const probe = await followTcpProbe(buildTcpProbeArgv([proxy.endpoint, db.endpoint]), 1000);
  onTestFinished(probe.stop);
  const countFailures = (soFar: RecordedRequests) =>
    soFar.probe?.attempts.filter(({ answered }) => !answered).length ?? 0;
  const history = { fences: true, expectations: [], periods: [] };

  const closedAt = Date.now();
  db.server.close();
  await probe.measure((soFar) => countFailures(soFar) > 15, false);
  await once(db.server.listen(db.port, '127.0.0.1'), 'listening');
  const requests = await collectRequests(probe, history);

  expect(checkRequests({ ...history, ...requests })).toMatchObject([{ type: 'downtime', stream: db.endpoint }]);
  const outages = listScenarioOutages({ histories: [{ ...history, ...requests }] });
  // The probe's clock has a resolution of 10 ms, and an attempt may have been under way.
  expect(outages[0]?.from).toBeGreaterThan(closedAt - 130);
  expect(received).toBe(0);
});

test('a probe that has exited says so', async () => {
  const probe = await followTcpProbe(['echo', '10.0.0.9:80 0 10 ok'], 1000);

  expect((await probe.measure(() => false, true)).probe?.hasStopped).toBe(true);
});
