import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { SituationResult } from '../../../src/experiment/conformance/conformance-run.ts';
import { lines } from '../lab.ts';
import { TouchedLab } from '../touched-lab.ts';
import { isFullSoak } from '../../soak.ts';

// @module-tag variant

/*
 * Debian 12's unchanged agents go through `lab check`. The failures must be those of docs/reference/debian-agents.md.
 */

const source = 'test/real/containers/debian-agents';

/** For each file *.crm, the resources and the situations that fail. Warnings depend on the speed of the machine. */
const failures: Readonly<Record<string, readonly string[]>> = {
  network: ['Route never-ran'],
  portblock: ['unblock never-ran', 'block start-stop', 'unblock start-stop'],
  clones: [],
  web: [
    'rsyncd killed',
    'rsyncd killed-unnoticed',
    'rsyncd files-gone',
    'rsyncd hangs',
    'nginx main-process-dies',
    'nginx files-gone',
    'nginx hangs',
    'apache files-gone',
  ],
  services: ['named files-gone'],
  mysql: [],
  pgsql: ['pgsql files-gone'],
  redis: [],
};

/** The sample needs no servers, whose installation takes minutes. */
const sample = ['portblock'];
const withoutServers = `hypervisor: container
guests: [molly, frederick]
setup: { packages: [pcs, crmsh, iptables] }
cluster: { resources: resources.crm }
`;
const withServers = readFileSync(join(source, 'lab.yaml'), 'utf8').replace(/^name: .*\n/m, '');
/** check.test.ts has the other situations. */
const only = isFullSoak ? [] : ['--only', 'never-ran,start-stop'];
const chosen = Object.entries(failures).filter(([name]) => isFullSoak || sample.includes(name));

test.for(chosen)('lab check finds the known mistakes in %s.crm', async ([name, expected]) => {
  const lab = new TouchedLab(name, sample.includes(name) ? withoutServers : withServers);
  onTestFinished(async () => {
    await lab.must('destroy', '--yes');
  });
  cpSync(join(source, 'prepare.sh'), join(lab.directory, 'prepare.sh'));
  cpSync(join(source, `${name}.crm`), join(lab.directory, 'resources.crm'));

  const { exitCode, stdout, all } = await lab.run('check', '--json', '--yes', ...only);

  const results = lines(stdout).filter((line): line is SituationResult => line.event === 'situation');
  const failed = results.flatMap((one) => (one.verdict === 'failed' ? `${one.resource} ${one.situation}` : []));
  expect(failed, all).toEqual(expected);
  expect(lines(stdout).at(-1), all).not.toHaveProperty('error');
  expect(exitCode, all).toBe(expected.length > 0 ? 1 : 0);
});
