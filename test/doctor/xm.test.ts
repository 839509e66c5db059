import { writeFileSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { addRootCauseToEvidence } from '../../src/api/diagnosis/diagnose-run.ts';
import { filterLabToNodes } from '../../src/config/nodes.ts';
import { createSshError } from '../../src/hosts/ssh-error.ts';
import { getCookbookLab, createRedHatWorld, createRunningRedHatLab } from '../simulator/red-hat/world.ts';
import { getWorldReaders } from '../simulator/world.ts';
import { fenceTestChapter } from '../../recipes/cman/8-fence-test.ts';
import type { Step, Verification } from '../../src/model/step.ts';
import { waitForCmanMembers } from '../../src/drivers/clusters/cman/cman-tool.ts';
import { diagnoseWorld, stubHostResponses, formatTestFindings } from './helpers.ts';
import { formatHints } from '../../src/model/hint.ts';

const lab = getCookbookLab();

test('diagnoses each layer of the cookbook lab', async () => {
  const world = await createRunningRedHatLab();
  const healthy = await diagnoseWorld(world, {}, lab);
  expect(healthy.diagnosis.healthy, formatTestFindings(healthy.findings)).toBe(true);
  expect(healthy.findings.map(({ layer }) => layer)).toEqual([
    'dom0',
    'bridge',
    'guests',
    'addresses',
    'fence_xvmd',
    'listener',
    'keys',
    'multicast',
    'guest ports',
    'path',
    'cluster configuration',
    'cluster daemons',
    'cluster',
    'clocks',
    'health',
  ]);
  const causeAfter = async (line: string, hostname = 'dom0') => {
    await world.sh(hostname, line);
    return (await diagnoseWorld(world, {}, lab)).cause;
  };
  expect(await causeAfter('service rgmanager stop', 'frederick')).toBeUndefined();
  // cman cannot leave the cluster while GFS2 is mounted.
  await world.sh('frederick', 'service gfs2 stop');
  expect(await causeAfter('service cman stop', 'frederick')).toBe('cluster-stopped');
  writeFileSync(world.at('frederick', '/etc/cluster/cluster.conf'), '<cluster name="other" config_version="1"/>');
  expect(await causeAfter('true')).toBe('cluster-configuration-differs');
  writeFileSync(world.at('molly', lab.fencing.key), Buffer.alloc(4096, 7));
  expect(await causeAfter('true')).toBe('keys-differ');
  expect(await causeAfter('killall fence_xvmd')).toBe('fence_xvmd-stopped');
  expect(await causeAfter('xm destroy molly')).toBe('guest-off');
});

test('finds a program on the fencing port in the output of RHEL 5’s ss', async () => {
  const world = await createRunningRedHatLab();
  const sockets =
    'State      Recv-Q Send-Q Local Address:Port Peer Address:Port \n' +
    'LISTEN     0      128    *:1229    *:*      users:(("nc",1627,3))\n';

  const { diagnosis } = await diagnoseWorld(world, { molly: { message: { 'ss -atnp': sockets } } }, lab);

  expect(diagnosis.cause).toMatchObject({ name: 'guest-port-taken', fix: { command: 'kill 1627' } });
});

test('does not blame the guests if dom0’s sshd allows no more sessions', async () => {
  const world = await createRunningRedHatLab();
  const refusal = createSshError('molly', 'mux_client_request_session: Session open refused by peer', 255);
  vi.spyOn(world.hosts.host('molly'), 'read').mockRejectedValue(refusal);

  const { cause, findings } = await diagnoseWorld(world, {}, lab);

  expect(findings.find(({ layer }) => layer === 'addresses')).toMatchObject({
    state: 'unknown',
    observed: expect.stringContaining('too few sessions'),
  });
  expect(cause, formatTestFindings(findings)).toBeUndefined();
  expect(refusal.hint).not.toContain('MaxSessions');
});

test('diagnoses an unprovisioned cookbook-era dom0', async () => {
  const { cause, findings } = await diagnoseWorld(await createRedHatWorld(), {}, lab);
  expect(cause, formatTestFindings(findings)).toBe('guest-not-defined');
});

test('lab fence-test detects dom0’s firewall, which lab doctor cannot without the fence_xvmd log', async () => {
  const world = await createRunningRedHatLab();
  const stubs = {
    molly: { message: { fence_xvm: { code: 1, stdout: 'Timed out waiting for response\n' } } },
    dom0: { message: { 'iptables-save': '[30:4711] -A INPUT -j REJECT --reject-with icmp-host-prohibited\n' } },
  };
  expect((await diagnoseWorld(world, stubs, lab)).cause).toBe('no-answer');
  const hosts = stubHostResponses(world.hosts, stubs);
  const verification = fenceTestChapter([], filterLabToNodes(lab)).steps.find(
    (node): node is Step<Verification> => node.on === 'molly',
  );
  const evidence = await verification?.run((name) => hosts.host(name), getWorldReaders(world.hosts, 'molly'));
  expect(formatHints(evidence && (await addRootCauseToEvidence({ lab, hosts }, evidence)))).toMatchObject({
    passed: false,
    layer: 'host-firewall',
    // xend leaves dom0's address on eth0, so a rule for the bridge would not match.
    hint: expect.stringContaining('iptables -I INPUT -s 10.20.0.0/24 -p udp'),
  });
});

test('a dead fenced on a node that is still a member fails both lab doctor and lab up', async () => {
  const world = await createRunningRedHatLab();
  const stubs = {
    frederick: { message: { 'service cman status': { code: 1, stdout: 'fenced dead but pid file exists\n' } } },
  };

  const { cause } = await diagnoseWorld(world, stubs, lab);
  const hosts = stubHostResponses(world.hosts, stubs);
  const plan = waitForCmanMembers('molly', lab).plan({ host: hosts.host('molly'), on: (name) => hosts.host(name) });

  await expect(plan).rejects.toThrow('on frederick: fenced dead but pid file exists');
  expect(cause).toBe('cluster-daemon-dead');
});
