import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { readSetupFiles } from '../../../tools/record/setups.ts';
import { CheckedLab, getOverLimitVerdict } from './checked-lab.ts';

/* Services that look healthy to the cluster while some of their requests fail, and the causes that lab gives. */

describe('a service with two servers', { timeout: 1_200_000 }, () => {
  const lab = new CheckedLab('streams', '');
  const files = readSetupFiles('two-servers', 'tools/record/cases');
  const fetchPage = String.raw`page=$(timeout 2 bash -c 'exec 3<> /dev/tcp/192.168.77.100/80 &&
    printf "GET / HTTP/1.0\r\n\r\n" >&3 && cat <&3') || exit`;
  /** The clients keep their data in a file, but need the page. `flaky.sh` fails every second time on node2. */
  const clients = {
    'write.sh': `#!/bin/bash\n${fetchPage}\necho "$1" >> stored\n`,
    'read.sh': `#!/bin/bash\n${fetchPage}\ntouch stored; cat stored\n`,
    'flaky.sh': `#!/bin/bash\n${fetchPage}
      if [[ $page == *node2* ]] && ! mkdir turn 2> /dev/null; then rmdir turn; echo "dead replica" >&2; exit 1; fi
      touch stored; cat stored\n`,
    'standby.sh': '#!/bin/sh\nlab fault standby node1 && lab wait shop --not-on node1\n',
  };
  const useClients = (read: string) => ['--write', './write.sh', '--read', `./${read}`, '--max-downtime', '15s'];

  /** Puts the service back on node1. */
  async function reset(): Promise<void> {
    await lab.mustRun('up');
    await lab.sh(
      'node1',
      'crm_resource -r shop --move -N node1 || true; crm_resource --wait; crm_resource -r shop --clear',
    );
  }

  beforeAll(async () => {
    lab.write({ ...files, ...clients });
    await reset();
  }, 1_800_000);
  afterAll(() => lab.mustRun('destroy', '--yes'));

  test('fails if only its second server is down for too long', async () => {
    const { exitCode, all, results } = await lab.check('--only', 'standby', '--max-downtime', '7s');

    expect(results, all).toMatchObject([{ verdict: getOverLimitVerdict(all), stream: '192.168.77.100:5432' }]);
    expect(results[0]?.downtimeMs).toBeGreaterThan(8000);
    expect(results[0]?.totalDowntimeMs).toBeGreaterThanOrEqual(results[0]?.downtimeMs ?? Infinity);
    expect(exitCode).toBe(1);
  });

  test('fails a replayed fault for the same reason', async () => {
    await reset();

    const { exitCode, all } = await lab.run('fault', 'replay', '--max-downtime', '7s', 'standby node1');

    expect(all).toMatch(/^FAILED .*192.168.77.100:5432 accepted no connection/m);
    expect(exitCode).toBe(1);
  });

  const commands = [
    ['check', '--only', 'standby', '--on', 'node1'],
    ['fault', 'replay', 'standby node1'],
    ['test', '--yes', './standby.sh'],
  ];

  test.for(commands)(
    'lab %s %s fails if every second read fails after the failover, and passes if none does',
    async (command) => {
      await reset();
      const broken = await lab.run(...command, ...useClients('flaky.sh'));
      await reset();
      const correct = await lab.run(...command, ...useClients('read.sh'));

      expect(broken.all).toMatch(/(FAILED|UNKNOWN) .*reads kept failing[^]*dead replica/);
      expect(broken.all).toMatch(/FAILED|starved machine/);
      expect(broken.exitCode).toBe(1);
      expect(correct.exitCode, correct.all).toBe(0);
    },
  );

  test('books a stop that times out as stopping, not as fencing', async () => {
    await reset();
    // The server closes its port, but its unit goes on stopping.
    const hang = '[Service]\\nExecStopPost=/bin/sleep 60\\n';
    const dropIn = '/run/systemd/system/db.service.d';
    await lab.sh('node1', `mkdir -p ${dropIn}; printf '${hang}' > ${dropIn}/hang.conf; systemctl daemon-reload`);

    const { results, all } = await lab.check('--only', 'standby', '--jobs', '1');

    expect(results[0]?.message, all).toBe('node1 was fenced unnecessarily');
    expect(results[0]?.phases?.stopMs).toBeGreaterThan(8000);
  });

  test('is reported as unmanaged, although the scheduler cannot simulate it', async () => {
    await lab.mustRun('destroy', '--yes');
    const unmanaged = 'group shop address proxy db meta is-managed=false';
    lab.write({ 'resources.crm': files['resources.crm']?.replace(/^group.*/m, unmanaged) ?? '' });

    const { findings, all } = await lab.check('--only', 'standby');

    expect(findings).toEqual([
      expect.stringMatching(/shop is not running on any node cause shop has is-managed=false/),
    ]);
    expect(all).not.toMatch(/<nvpair|<\/pacemaker-result>/);
  });
});

test(
  'lost writes name both nodes and the error that the replica keeps logging',
  { timeout: 1_800_000 },
  async ({ onTestFinished }) => {
    const lab = new CheckedLab('ldap', '');
    lab.write(readSetupFiles('ldap-replica-login', 'tools/record/cases'));
    onTestFinished(async () => {
      await lab.mustRun('destroy', '--yes');
    }, 600_000);

    const { results, all } = await lab.check('--only', 'standby,move', '--jobs', '1');

    const failure = results.find(({ verdict }) => verdict === 'failed');
    expect(failure?.causes, all).toEqual([
      expect.stringMatching(/^ldap2 acknowledged \d+ writes? that ldap1 lacked$/),
      expect.stringMatching(/^ldap1 keeps logging .*ldap_sasl_bind_s failed \(49\)$/),
    ]);
    expect(failure?.hint).toBeUndefined();
  },
);
