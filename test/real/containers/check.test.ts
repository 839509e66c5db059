import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { FaultyLab } from './faulty/faulty-lab.ts';
import { environment } from '../lab.ts';

/* `lab check` on containers. agent-bugs.test.ts covers more agent bugs. */

const lab = new FaultyLab('checked', 'web');
beforeAll(() => lab.mustRun('up'));
afterAll(() => lab.mustRun('destroy', '--yes'));

const readText = (path: string) => readFileSync(join(lab.directory, path), 'utf8');

test('a correct agent passes every scenario, and the guests are restored afterwards', async () => {
  await lab.sh('molly', 'echo mine > /root/note');

  const { exitCode, all, findings, results } = await lab.check();

  expect(findings, all).toEqual([]);
  expect(results.map(({ scenario }) => scenario)).toEqual(
    expect.arrayContaining(['hangs', 'crash', 'failback', 'partition']),
  );
  expect(exitCode, all).toBe(0);
  expect(await lab.sh('molly', 'cat /root/note; cibadmin --query --scope constraints')).not.toMatch(/^(?!mine)|lab-/);
  expect(await lab.mustRun('snapshot', 'list')).not.toContain('check-');
  expect(await lab.mustRun('status')).toMatch(/online[^]*online/);
});

test('a bug is printed with a rerun command, and appears in the JUnit and HTML reports', async () => {
  await lab.injectBug('leaves-workers');

  const { exitCode, stdout } = await lab.run('check', 'web', '--only', 'main-process-dies', '--junit', 'results.xml');

  await lab.injectBug();
  const message =
    'web: stop after the main process is killed: stop returned 0, but 1 process is still running (faultyd)';
  expect(stdout.split('\n')).toEqual([
    expect.stringContaining("note     resources.xml defines no fence devices; using lab's fence devices"),
    'expected   web runs on one guest and accepts connections on 192.168.77.100:7001',
    'web (192.168.77.100:7001)',
    `  FAILED   ${message}`,
    '           rerun   lab check web --only main-process-dies',
    '0 passed, 1 failed',
    'Not tested:',
    expect.stringMatching(/^ {2}- meta-data, .*, standby, .*: left out by --only$/),
    'Report: lab-report/check/report.html',
  ]);
  expect(exitCode).toBe(1);
  expect(readText('results.xml')).toContain(`<failure message="${message}">`);
  expect(readText('lab-report/check/report.html')).toContain(message);
});

test('a worker cluster inherits manual changes and is removed afterwards', async () => {
  await lab.injectBug('leaves-workers');

  // The first cluster starts with the power scenario, so the second one checks the agent.
  const { all, results } = await lab.check('--jobs', '2', '--only', 'main-process-dies,power');

  await lab.injectBug();
  expect(results[0], all).toMatchObject({ scenario: 'main-process-dies', verdict: 'failed' });
  expect(readText('lab-report/check/data.json')).toContain('"worker":"check/cluster-2"');
  expect(readText('lab-report/check/cluster-2/timeline.log')).toContain('1 process is still running');
  expect(existsSync(join(environment.XDG_STATE_HOME ?? '', 'lab/checked/jobs/check-2/lab/checked/box'))).toBe(false);
});

test('the resource is running again after Ctrl-C interrupts a check', async () => {
  const running = execa(resolve('lab'), ['check'], { cwd: lab.directory, env: environment, reject: false });
  for await (const line of running.iterable()) if (line.includes('start twice')) running.kill('SIGINT');

  expect(await running).toMatchObject({ exitCode: 130 });
  expect(await lab.mustRun('wait', 'web', '--within', '1m')).toMatch(/^(molly|frederick)$/);
  expect(await lab.mustRun('snapshot', 'list')).not.toContain('check-');
});

test('a listener that dies makes the verdict unknown', async () => {
  const onceInStandby = 'until crm_mon -1 | grep -q standby; do sleep 0.2; done; pkill -x findmnt';
  await lab.sh('molly', `systemd-run --quiet sh -c '${onceInStandby}'`);

  const { exitCode, all, findings } = await lab.check('--only', 'standby');

  expect(findings, all).toEqual([expect.stringMatching(/^unknown standby: .*molly: findmnt exited while watching/)]);
  expect(exitCode).not.toBe(0);
});

test('a cluster in maintenance mode fails immediately, and its resource keeps running', async () => {
  await lab.mustRun('wait');
  const guest = await lab.mustRun('wait', 'web');
  const before = await lab.sh(guest, 'crm_attribute --name maintenance-mode --update true; pgrep -x faultyd');

  const { exitCode, all } = await lab.run('check');

  const after = await lab.sh(guest, 'crm_attribute --name maintenance-mode --update false; pgrep -x faultyd');
  expect(all).toContain('failover is disabled: maintenance-mode is true');
  expect({ exitCode, after }).toEqual({ exitCode: 1, after: before });
});

test('a resource banned from the other guest fails, and lab verifies the fix on a copy', async () => {
  const other = (await lab.mustRun('wait', 'web')) === 'molly' ? 'frederick' : 'molly';
  await lab.sh('molly', `crm_resource --ban --resource web --node ${other}`);
  const message = `web may not run on ${other} (banned by constraint cli-ban-web-on-${other})`;

  const checked = await lab.check('--only', 'standby');
  const constraints = await lab.sh('molly', 'cibadmin --query --scope constraints');

  expect(checked).toMatchObject({ exitCode: 1, findings: [expect.stringContaining(message)] });
  expect(checked.findings[0]).toContain(`fix remove the constraint cli-ban-web-on-${other} (verified)`);
  expect(constraints).toContain('cli-ban-web');
});

test.for([
  [['nobody'], 'unknown resource "nobody"; available resources: web'],
  [['--only', 'flood'], 'unknown scenario "flood"; available scenarios: meta-data'],
] as const)('lab check %j is rejected as invalid input', async ([args, message]) => {
  expect(await lab.run('check', ...args)).toMatchObject({
    exitCode: 2,
    all: expect.stringContaining(message) as string,
  });
});

// This test comes last, because Pacemaker remembers the failed stop.
test('a move that triggers fencing fails, even if the failed stop is not logged', async () => {
  await lab.sh('molly', 'crm_resource --clear --resource web');
  await lab.injectBug('no-move-after-a-crash');
  const quiet = 'printf "[Journal]\\nMaxLevelStore=emerg\\n" > /run/systemd/journald.conf.d/quiet.conf';
  const silenceJournal = `mkdir -p /run/systemd/journald.conf.d; ${quiet}; systemctl restart systemd-journald`;
  const script = `touch /shared/crashed; ${silenceJournal}`;
  for (const guest of ['molly', 'frederick']) await lab.sh(guest, script);

  const { exitCode, all } = await lab.run('fault', 'replay', 'move web');

  expect(exitCode, all).toBe(1);
  expect(all).toMatch(/\w+ was fenced unnecessarily/);
});
