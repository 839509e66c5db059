import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { CheckRecording } from '../../../src/experiment/history/record.ts';
import type { ScenarioResult } from '../../../src/experiment/report/wording/results.ts';
import { assertDefined } from '../../../src/util/assert-defined.ts';
import { createProject } from '../project.ts';
import { getOverLimitVerdict } from './checked-lab.ts';

/* Compares the figures of `lab check` with what a client that shares no code with it has seen. */

const { lab, start, path, write } = createProject();
const readText = (name: string) => readFileSync(path(name), 'utf8');

/** Requests the page 20 times a second, and prints the time of each response. It ends when `lab ssh` does. */
const independentClient = `
  get() { exec 3<> /dev/tcp/192.168.77.100/80 && printf 'GET / HTTP/1.0\\r\\n\\r\\n' >&3 &&
    read -r -u 3 && echo "$EPOCHREALTIME"; }
  export -f get
  while echo; do timeout 0.5 bash -c get 2> /dev/null & sleep 0.05; done`;

/** Runs `lab check`, and returns each scenario's result with the independent client's longest gap in it. */
async function checkAndWatch(...args: readonly string[]) {
  const client = start('ssh', 'client', '--', 'bash', '-c', independentClient);
  const output = await lab('check', '--json', '--jobs', '1', ...args).finally(() => client.kill());
  const responses = (await client).stdout.split('\n').flatMap((line) => (line === '' ? [] : 1000 * Number(line)));
  const { records } = JSON.parse(readText('lab-report/check/recording.json')) as CheckRecording;
  const results = output.split('\n').map((line) => JSON.parse(line) as ScenarioResult);
  return results
    .filter(({ downtimeMs }) => downtimeMs !== undefined)
    .map((result) => {
      const { from, to } = assertDefined(
        records.find(({ subject }) => subject === result.subject),
        'a record',
      );
      const times = responses.filter((at) => at >= from && at <= to).toSorted((a, b) => a - b);
      return { ...result, observedMs: Math.max(...times.slice(1).map((at, n) => at - (times[n] ?? at))) };
    });
}

const configure = (template: string, cluster = '') =>
  write('lab.yaml', template.replace('resources: web.xml', `resources: web.xml${cluster}`));

let withClient: string;
let withoutClient: string;

beforeAll(async () => {
  await lab('init', '--template', 'web');
  const guests = 'guests: { node1: {}, node2: {}, node3: {}, client: { cluster: false } }';
  withClient = readText('lab.yaml').replace(/^guests:.*/m, guests);
  withoutClient = withClient.replace(/^clients:.*\n/m, '');
  configure(withClient);
  await lab('up');
}, 1_800_000);
afterAll(() => lab('sandbox', 'destroy', '--yes'));

describe('downtime', { timeout: 1_200_000 }, () => {
  test.for(['the probe', 'a read client'])('measured by %s agrees with an independent client', async (method) => {
    configure(method === 'the probe' ? withoutClient : withClient);

    const results = await checkAndWatch('--only', 'standby,crash,power');

    expect(results.map(({ scenario }) => scenario)).toEqual(['standby', 'crash', 'power']);
    for (const { scenario, downtimeMs = NaN, observedMs, requests } of results) {
      expect(Math.abs(downtimeMs - observedMs), scenario).toBeLessThanOrEqual(Math.max(500, observedMs / 10));
      expect(requests === undefined).toBe(method === 'the probe');
    }
  });

  test('above --max-downtime fails a lab without clients', async () => {
    configure(withoutClient);

    const { exitCode, stdout } = await start('check', '--only', 'power', '--max-downtime', '1s');

    const [, verdict] = /(\w+) +192.168.77.100:80 accepted no connection for .* \(limit: 1.0 s\)/.exec(stdout) ?? [];
    expect(verdict?.toLowerCase(), stdout).toBe(getOverLimitVerdict(stdout));
    expect(stdout).toContain('lab opened TCP connections but sent no request');
    expect(exitCode).toBe(1);
  });

  test('grows in its detection phase if cluster.token is raised', async () => {
    await lab('down');
    configure(withoutClient, ', token: 15000');
    await lab('up');

    const [power] = await checkAndWatch('--only', 'power');

    // With three nodes, corosync adds 200 ms to the token, and consensus is 1.2 times the result.
    expect(power?.breakdown).toMatch(/^detection .* \(token 15.2 s, consensus 18.2 s\), fencing .*, start /);
    expect(power?.caveat).toContain('lab chose cluster.consensus and the fence device,');
    const { detectMs = 0, fenceMs = 0, startMs = 0 } = power?.phases ?? {};
    // The token timer may have been running before the fault, but the consensus timer cannot.
    expect(detectMs).toBeGreaterThan(15_200 / 2 + 18_200);
    expect(fenceMs + startMs).toBeLessThan(detectMs / 2);
  });
});
