import { afterAll, expect, test } from 'vitest';
import { CheckedLab } from './checked-lab.ts';
import { address, web } from './configurations.ts';

/* A web server holds a lock for as long as its connection to a lock server lasts, as a database session would. */

const lab = new CheckedLab('silent', '');

/** @param options - socat(1) options for the lock server's connections */
const buildFiles = (options: string) => ({
  'lab.yaml': `hypervisor: container
guests:
  molly: {}
  frederick: {}
  locks:
    cluster: false
    setup:
      files: [{ from: locks.service, to: /etc/systemd/system/locks.service }]
      run: [systemctl enable --now locks]
setup:
  packages: [python3, socat]
  files: [{ from: web.service, to: /etc/systemd/system/web.service }]
cluster: { resources: resources.xml }`,
  'resources.xml': `<configuration>
    <resources><group id="site">${address()}${web()}</group></resources>
  </configuration>`,
  'locks.service': `[Service]
ExecStart=/usr/bin/socat TCP-LISTEN:7000,fork,reuseaddr${options} "SYSTEM:exec 9>/run/web.lock; flock 9; echo; cat"
[Install]
WantedBy=multi-user.target
`,
  'web.service': `[Service]
ExecStart=/bin/bash -c 'until exec 3<> /dev/tcp/locks/7000; do sleep 1; done; read <&3; exec python3 -m http.server 80'
`,
});

afterAll(() => lab.mustRun('destroy', '--yes'));

test('the failover passes if TCP keepalive releases the lock', { timeout: 1_800_000 }, async () => {
  lab.write(buildFiles(',keepalive,keepidle=2,keepintvl=1,keepcnt=3'));

  const { exitCode, all } = await lab.check('--only', 'power');

  expect(exitCode, all).toBe(0);
});

test('the failover fails if nothing releases the lock', { timeout: 1_800_000 }, async () => {
  await lab.mustRun('destroy', '--yes');
  lab.write(buildFiles(''));

  const { exitCode, all, findings } = await lab.check('--only', 'power');

  expect(findings, all).toEqual([expect.stringMatching(/^failed power: web is unreachable .* after failover/)]);
  expect(exitCode).toBe(1);
});
