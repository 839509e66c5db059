import { describe, expect, test } from 'vitest';
import { parseCrmMon } from '../../../../src/drivers/clusters/pacemaker/crm-mon.ts';
import { listDegradedWarnings } from '../../../../src/drivers/clusters/pacemaker/diagnosis/problems.ts';
import { listErrors } from '../../../../src/drivers/clusters/problems.ts';
import { capturedVersions, readCaptured } from './captured.ts';

describe.for(capturedVersions)('with Pacemaker %s', (version) => {
  const read = (name: string) => readCaptured(version, `${name}.xml`);
  const listDegraded = (xml: string) =>
    parseCrmMon(xml)
      .degraded.map(({ resource, node }) => `${resource} on ${node}`)
      .toSorted();

  test.for([
    ['degraded', ['db on n1', 'db on n2', 'limp on n1']],
    ['recovered', ['db on n1', 'db on n2']],
    ['degraded-again', ['db on n1', 'db on n2', 'limp on n1']],
    ['standby', ['db on n2', 'limp on n2']],
  ] as const)('%s.xml has degraded instances, but nothing has failed or is in progress', ([name, degraded]) => {
    expect(listDegraded(read(name))).toEqual(degraded);
    expect(parseCrmMon(read(name))).toMatchObject({ failed: [], broken: [], barred: [], changing: [] });
  });

  test("a degraded resource is a warning, with the agent's reason", () => {
    const problems = listDegradedWarnings(parseCrmMon(read('degraded')));

    expect(problems.map(({ message }) => message)).toContain('limp is degraded on n1: disk is slow');
    expect(listErrors(problems)).toEqual([]);
  });

  test('real failures are reported, even if a degraded result has replaced their entry', () => {
    expect(parseCrmMon(read('after-failures')).failed.toSorted()).toEqual([
      'job_monitor_3000 on n1: No process state file found',
      expect.stringMatching(/^job_monitor_4000 on n2: ok$/i),
      'limp: its fail count on n1 is 2',
    ]);
  });

  test('a pending monitor is in progress if no result was unexpected', () => {
    expect(parseCrmMon(read('degraded').replaceAll(/<failure .*/g, '')).changing).toEqual(['limp', 'db']);
  });

  test("a degraded monitor's pending entry does not hide a pending stop", () => {
    const stop = '<operation_history call="-1" task="stop" rc="193"/>';
    const xml = read('degraded').replace(/<resource_history id="limp".*/, `$&${stop}`);

    expect(parseCrmMon(xml).changing).toEqual(['limp']);
  });

  test('a healthy result of another monitor does not end the degradation', () => {
    const other = '<operation_history call="99" task="monitor" rc="0" interval="9000ms"/>';
    const xml = read('degraded').replace(/<resource_history id="limp".*/, `$&${other}`);

    expect(listDegraded(xml)).toContain('limp on n1');
  });
});

test("nothing is in progress after a degraded replica's promotion has cancelled its monitor", () => {
  const state = parseCrmMon(readCaptured('2.1.5', 'promoted.xml'));

  expect(state).toMatchObject({ failed: [], changing: [] });
  expect(state.degraded.map(({ node }) => node)).toEqual(['frederick', 'frederick']);
});
