import { appendFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { templates } from '../../../src/config/templates.ts';
import { createTemplateProject } from '../template-project.ts';

/* Follows each template's README on both Debian releases. vms/drbd.test.ts covers the template that needs VMs. */

const names = [...templates.keys()].filter((name) => name !== 'drbd');
const labs = ['bookworm', 'trixie'].flatMap((release) => names.map((name) => ({ name, release })));

describe.for(labs)('the $name template on $release', ({ name, release }) => {
  const { lab, start, path, inGuest, connect, tryMistake, undoMistake, failOver } = createTemplateProject();

  beforeAll(async () => {
    await lab('init', '--template', name);
    appendFileSync(path('lab.yaml'), `image: { install: { debian: ${release} } }\n`);
  });
  afterAll(() => lab('sandbox', 'destroy', '--yes'));

  test('passes the default check', { timeout: 3_600_000 }, async () => {
    expect(await lab('check')).toMatch(/^ {2}passed .* loses power/m);
  });

  test('can be reached as its README says, also after a shutdown', async () => {
    await lab('down');
    await lab('up');

    const { exitCode, all } = await connect();

    expect(exitCode, all).toBe(0);
  });

  test('fails with the documented cause after the mistake in its README', async () => {
    const { exitCode, all, cause } = await tryMistake();

    expect(all).toContain(cause);
    expect(exitCode, all).toBe(1);
  });

  test('works again once the mistake is undone', async () => {
    const { exitCode, all } = await undoMistake();

    expect(exitCode, all).toBe(0);
    expect(await connect()).toMatchObject({ exitCode: 0 });
  });

  test.runIf(name === 'postgresql')('is healthy only while its replica can take over', async () => {
    const alterReplica = (change: string) =>
      inGuest('db2', `runuser -u postgres -- psql -c "alter system ${change}" -c 'select pg_reload_conf()'`);
    await lab('up');

    await alterReplica("set primary_conninfo = ''");
    await expect
      .poll(() => lab('status'), { timeout: 120_000, interval: 1000 })
      .toMatch(/db2 is unhealthy: the replica has not caught up/);

    await alterReplica('reset primary_conninfo');
    await lab('wait');
    expect(await inGuest('db2', 'crm_attribute --lifetime reboot --name master-pgsql --query --quiet')).toBe('100');
  });

  test.runIf(name === 'postgresql')('lets the former primary rejoin after a failover by hand', async () => {
    await lab('up');

    const { exitCode, all } = await failOver();

    expect(exitCode, all).toBe(0);
    expect(await lab('status', '--json')).toContain('"healthy":true');
  });

  test.runIf(name === 'postgresql')('points to cluster.rejoin if the former primary does not start', async () => {
    await lab('fault', 'power', 'db2');
    await lab('wait', 'pgsql', '--promoted', '--not-on', 'db2');
    await lab('fault', 'end');

    const { exitCode, all } = await start('up');

    const advice = 'on a former primary, first run the commands in cluster.rejoin';
    expect(all).toContain(advice);
    expect(exitCode, all).toBe(1);
    expect(await lab('status')).toContain(advice);
  });
});
