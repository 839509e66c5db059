import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { renderClientMultiplexing } from '../../../src/experiment/programs/shared-logins.ts';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import { createTempDirectory } from '../../cli/process.ts';

function render(guests: string, sshVersion: string) {
  const directory = createTempDirectory();
  writeFileSync(join(directory, 'ssh'), `#!/bin/sh\necho OpenSSH_${sshVersion}p1 >&2\n`, { mode: 0o755 });
  vi.stubEnv('PATH', `${directory}:${process.env.PATH ?? ''}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  return renderClientMultiplexing(parseLab(`hypervisor: container\nguests: { ${guests} }`, 'lab.yaml'));
}

test.for([
  { version: '8.4', isShared: false },
  { version: '8.5', isShared: true },
  { version: '10.0', isShared: true },
])('with OpenSSH $version, the connection to a guest outside the cluster is shared: $isShared', async (row) => {
  const config = await render('db1: {}, db2: {}, client: { cluster: false }', row.version);

  expect(config).toMatch(/^Host client$/m);
  expect(config.includes('ControlMaster=auto')).toBe(row.isShared);
});

test('connections to nodes are never shared', async () => {
  expect(await render('db1: {}, db2: {}', '10.0')).toBe('');
});
