import { afterAll, expect, test } from 'vitest';
import { CheckedLab } from './checked-lab.ts';
import { address, bmc, type LabFiles, buildPacemakerLab, primitive, web } from './configurations.ts';

/*
 * Misconfigurations that lab detects without injecting a fault. The tests share one lab.
 * For those visible in the CIB alone, see test/experiment/clusters/pacemaker/risks.test.ts.
 * Those that only a fault reveals are covered by recorded histories (tools/record/misconfigurations.ts).
 */

const lab = new CheckedLab('verdicts', '');
afterAll(() => lab.mustRun('destroy', '--yes'));

const exported = (...devices: readonly string[]) =>
  buildPacemakerLab({
    resources: [...devices, address()].join(''),
    isExport: true,
    yaml: 'fencing: { replace: true }',
  });
const delayed = bmc(1, 'molly', { parameters: 'pcmk_delay_base=5s' });
const cron = (verb: string) => `echo @hourly root systemctl ${verb} web > /etc/crontab`;

/** A label, the lab's files, and a pattern for each line that lab must print. */
const misconfigurations: readonly (readonly [string, LabFiles, readonly RegExp[]])[] = [
  [
    'cron starts a unit',
    buildPacemakerLab({ resources: web(), run: cron('start') }),
    [/^warning risks: web.service may start outside cluster control on .*a command in \/etc\/crontab starts it/],
  ],
  [
    'stickiness outweighs a colocation',
    buildPacemakerLab({
      resources: address({ meta: 'resource-stickiness=100' }) + web(),
      constraints: '<rsc_colocation id="near" rsc="web" with-rsc="address" score="10"/>',
    }),
    [/^warning risks: predicted: .*address is running on \w+, but web .*set score=INFINITY in near \(resources.xml:1/],
  ],
  [
    'an incorrect pcmk_host_list',
    exported(delayed, bmc(2, 'molly')),
    [/^failed risks: resources.xml defines no device that can fence frederick/],
  ],
  ['no fence device', exported(), [/^failed risks: resources.xml defines no device that can fence molly/]],
  [
    'a disabled fence device',
    exported(delayed, bmc(2, 'frederick', { meta: 'target-role=Stopped' })),
    [/^failed risks: bmc2 is disabled, so the cluster cannot fence frederick/],
  ],
  [
    'a fence device banned from the wrong node',
    buildPacemakerLab({
      resources: delayed + bmc(2, 'frederick') + address(),
      constraints: [1, 2]
        .map((n) => `<rsc_location id="ban${n}" rsc="bmc${n}" node="molly" score="-INFINITY"/>`)
        .join(''),
      isExport: true,
      yaml: 'fencing: { replace: true }',
    }),
    [/^failed risks: location constraints ban bmc2 from all other nodes, so the cluster cannot fence frederick/],
  ],
];

test('lab check reports none of the misconfigurations in a correct lab', async () => {
  const resources = `${delayed}${bmc(2, 'frederick')}<group id="site">${address()}${web()}</group>`;
  lab.write(
    buildPacemakerLab({ resources, isExport: true, yaml: 'fencing: { replace: true }', run: cron('try-restart') }),
  );
  const patterns = misconfigurations.flatMap(([, , expected]) => expected);

  const { exitCode, all, findings } = await lab.check('--yes', '--only', 'risks');

  expect(findings.filter((line) => patterns.some((pattern) => pattern.test(line)))).toEqual([]);
  expect(exitCode, all).toBe(0);
});

test.for(misconfigurations)('lab check reports a misconfiguration: %s', async ([, files, expected]) => {
  lab.write(files);

  const { exitCode, all, findings } = await lab.check('--yes', '--only', 'risks');

  expect(findings, all).toEqual(expect.arrayContaining(expected.map((line) => expect.stringMatching(line) as string)));
  expect(exitCode, all).toBe(expected.some(({ source }) => source.startsWith('^failed')) ? 1 : 0);
});

test('lab check reports a self-restarting unit, and lab.yaml can accept a failure', async () => {
  const files = buildPacemakerLab({ resources: address() + web(), unit: 'Restart=always' });
  const accepting = files['lab.yaml']?.replace(
    'resources.xml }',
    'resources.xml, accept: { not-colocated: on purpose } }',
  );
  lab.write({ ...files, 'lab.yaml': accepting ?? '' });

  const { exitCode, all, findings } = await lab.check('--yes', '--only', 'risks,port-in-use');

  expect(findings, all).toContainEqual(expect.stringMatching(/^warning port-in-use: .*the server exited immediately/));
  expect(findings, all).toContainEqual(
    expect.stringMatching(
      /^warning risks: address is running on \w+, but web .*no group.*accepted in lab.yaml: on purpose/,
    ),
  );
  expect(exitCode, all).toBe(0);
});

test('lab check verifies the fix for a server that starts before its address, and quotes its log', async () => {
  const server = 'python3 -m http.server 80 --bind 192.168.77.100';
  const unit = `ExecStartPre=sh -c "timeout 1 ${server} 2>> /var/log/web.log; test $$? = 124"`;
  lab.write(
    buildPacemakerLab({
      resources: `<group id="site">${web()}${address()}</group>`,
      unit,
      run: 'systemctl daemon-reload',
    }),
  );
  // Remove the address left by the previous test.
  await lab.mustRun('down');

  const { exitCode, all, findings } = await lab.check('--yes', '--only', 'standby');

  expect(findings, all).toEqual([
    expect.stringMatching(
      /logged in \/var\/log\/web.log: .*Cannot assign.*fix move web to the end of group site \(\S+ verified\)/,
    ),
  ]);
  expect(exitCode).toBe(1);
});

test('lab check tests a packaged agent on request and targets the guest given by --on', async () => {
  lab.write(buildPacemakerLab({ resources: address() }));

  const { exitCode, all, results } = await lab.check('--yes', '--only', 'stop-twice,standby', '--on', 'frederick');

  expect(results, all).toMatchObject([
    { verdict: 'warning', violations: [{ type: 'blind-spot' }] },
    { scenario: 'stop-twice' },
    { message: 'fails over when frederick is put in standby' },
  ]);
  expect(exitCode).toBe(0);
});

// Events reveal the first case. With an extra parameter only the agent can tell, so sampling must catch the second.
test.for([
  [0.5, ''],
  [10, ' arp_count=3'],
] as const)(
  'lab check detects an address that is on two guests for %s s while a fault is cleared',
  async ([seconds, extraParameters]) => {
    lab.write(buildPacemakerLab({ resources: address({ parameters: `ip=192.168.77.100${extraParameters}` }) }));
    await lab.mustRun('up', '--yes');
    const victim = await lab.mustRun('wait', 'address');
    const change = (verb: string) => `ip address ${verb} 192.168.77.100/24 dev eth0`;
    const settings = `[Service]\nExecStartPre=sh -c "sleep 1; ${change('add')}; sleep ${seconds}; ${change('delete')}"`;
    // The restore after the check removes this file, because the guest boots.
    const directory = '/run/systemd/system/corosync.service.d';
    await lab.sh(victim, `mkdir ${directory}; echo '${settings}' > ${directory}/rival.conf; systemctl daemon-reload`);

    const { exitCode, all, findings } = await lab.check('--yes', '--only', 'stop-cluster');

    expect(findings, all).toEqual([
      expect.stringMatching(/^warning risks: no server associated with address listens on 192.168.77.100/),
      expect.stringMatching(/^failed stop-cluster: .*address is running on .* at the same time/),
    ]);
    expect(exitCode).toBe(1);
  },
);

test('lab up, doctor and fence-test detect a device mapped to a nonexistent domain', async () => {
  const device = primitive('xvm', 'class="stonith" type="fence_xvm"', {
    parameters: 'pcmk_host_map=molly:molly-vm;frederick:frederick-vm',
  });
  lab.write(buildPacemakerLab({ resources: device + address() }));
  const expectedFailure = { exitCode: 1, all: expect.stringMatching(/xvm\s+maps\s+molly\s+to\s+molly-vm/) as string };

  const up = await lab.run('up', '--yes');
  expect(up).toMatchObject(expectedFailure);
  expect(up.all.match(/to correct pcmk_host_map/g)).toHaveLength(1);
  const doctor = await lab.run('doctor');
  expect(doctor).toMatchObject(expectedFailure);
  expect(await lab.run('fence-test')).toMatchObject(expectedFailure);

  const [, where = '', fix = ''] = /(\w+)# (crm_resource .*)/.exec(doctor.all) ?? [];
  await lab.sh(where, fix);
  await expect.poll(async () => (await lab.run('fence-test')).exitCode, { timeout: 120_000 }).toBe(0);
});

test('lab status and lab check report a blocked resource and a node in maintenance', async () => {
  lab.write(buildPacemakerLab({ resources: web({ monitor: 'interval="3s" on-fail="block"' }) }));
  await lab.mustRun('up', '--yes');

  await lab.mustRun('fault', 'kill-resource', 'web');
  await expect
    .poll(() => lab.mustRun('status'), { timeout: 120_000, interval: 1000 })
    .toMatch(/resources: web stopped\nwarning: web has failed and is blocked/);

  await lab.mustRun('fault', 'end');
  await lab.sh('molly', 'crm_attribute --node molly --name maintenance --update true');
  const expected = 'molly is in maintenance mode, so resources cannot fail over to or from it';
  expect(await lab.mustRun('status')).toContain(expected);
  expect(await lab.run('check')).toMatchObject({ exitCode: 1, all: expect.stringContaining(expected) as string });
  await lab.sh('molly', 'crm_attribute --node molly --name maintenance --delete');
});

test('lab check reports a corosync.conf without two_node', async () => {
  lab.write(buildPacemakerLab({ resources: address(), run: 'sed -i /two_node/d /etc/corosync/corosync.conf' }));
  // corosync must restart to read the file.
  await lab.mustRun('down');

  const { all, findings } = await lab.check('--yes', '--only', 'risks');

  expect(findings, all).toContainEqual(expect.stringMatching(/^warning risks: .*neither "two_node: 1" nor a quorum/));
});
