import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { listOutages } from '../../../src/experiment/verdict/outages.ts';
import { buildTcpProbeArgv, followTcpProbe } from '../../../src/experiment/clients/tcp-probe.ts';

test('the probe records an outage on the local clock, and sends nothing', async () => {
  let received = 0;
  const server = createServer((socket) => socket.on('data', ({ length }) => (received += length)));
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const endpoints = [`127.0.0.1:${port}`];
  const probe = followTcpProbe(buildTcpProbeArgv(endpoints), endpoints);
  onTestFinished(probe.stop);
  const waitForResult = (answered: boolean) =>
    expect.poll(async () => (await probe.read())?.attempts.at(-1)?.answered, { timeout: 30_000 }).toBe(answered);
  await waitForResult(true);

  const closedAt = Date.now();
  server.close();
  await waitForResult(false);
  server.listen(port, '127.0.0.1');
  await waitForResult(true);

  const { attempts = [], began = 0 } = (await probe.read()) ?? {};
  const outages = listOutages(attempts);
  expect(outages).toHaveLength(1);
  // The probe's clock has a resolution of 10 ms.
  expect(began + (outages[0]?.from ?? 0)).toBeGreaterThan(closedAt - 30);
  expect(received).toBe(0);
});

test('a probe that has exited yields no figures', async () => {
  const probe = followTcpProbe(['echo', '0 10 ok'], []);

  await expect.poll(() => probe.read(), { timeout: 30_000 }).toBeUndefined();
});
