import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CheckedLab } from './checked-lab.ts';
import { primitive } from './configurations.ts';

/*
 * Watches faults from outside, as docs/reference/faults.md describes them. molly runs an echo server, frederick is its
 * peer, and `client` is outside the cluster. The long token keeps the cluster from fencing anyone in the meantime.
 */

const lab = new CheckedLab('calibration', '');
const serverAddress = '192.168.78.11';
const observers = ['frederick', 'client'];

const files = {
  'lab.yaml': `hypervisor: container
guests: { molly: {}, frederick: {}, client: { cluster: false } }
networks: { ring: { cluster: true }, lan: { cluster: false } }
setup:
  packages: [python3, socat]
  files:
    - { from: echo.service, to: /etc/systemd/system/echo.service }
    - { from: observe, to: /usr/local/bin/observe, mode: 0755 }
cluster: { resources: resources.xml, token: 60000 }`,
  'resources.xml': `<configuration>
    <resources>${primitive('echo', 'class="systemd" type="echo"', { monitor: 'interval="100s"' })}</resources>
    <constraints><rsc_location id="at-first" rsc="echo" node="molly" score="1"/></constraints>
  </configuration>`,
  'echo.service': '[Service]\nExecStart=/usr/bin/socat TCP-LISTEN:7000,fork,reuseaddr PIPE\n',
  observe: readFileSync('test/real/containers/observe-connection.py', 'utf8'),
};

/** What becomes of an open connection, and of a new one. */
const silent = 'silent, unanswered';
const stopped = 'closed, refused';
const unaffected = 'answered, accepted';

const waitForMove = ['wait', 'echo', '--not-on', 'molly'];
const waitForFile = (path: string) => `timeout 60 sh -c 'until [ -e ${path} ]; do sleep 0.1; done'`;

beforeAll(async () => {
  lab.write(files);
  await lab.mustRun('up');
  await lab.mustRun('snapshot', 'save', 'healthy');
}, 1_800_000);
afterAll(() => lab.mustRun('destroy', '--yes'));

async function startObservers(): Promise<void> {
  await lab.mustRun('snapshot', 'restore', 'healthy', '--yes');
  await lab.mustRun('wait', 'echo', '--not-on', 'frederick');
  for (const guest of observers)
    await lab.sh(
      guest,
      `systemd-run -q -p Restart=on-failure observe ${serverAddress}; ${waitForFile('/run/connected')}`,
    );
}

const readObservations = () =>
  Promise.all(
    observers.map((guest) => lab.sh(guest, `touch /run/observe; ${waitForFile('/run/observed')}; cat /run/observed`)),
  );

test.for([
  { command: 'fault power molly', peer: silent, client: silent },
  { command: 'fault pause molly', peer: silent, client: silent },
  { command: 'ssh frederick -- stonith_admin --fence molly', peer: silent, client: silent },
  { command: 'fault unplug molly lan', peer: silent, client: silent },
  { command: 'fault cut molly frederick', peer: silent, client: unaffected },
  { command: 'fault kill-process molly corosync', peer: unaffected, client: unaffected },
  { command: 'fault kill-resource echo', peer: stopped, client: stopped },
  { command: 'fault stop-cluster molly', peer: stopped, client: stopped },
  { command: 'fault standby molly', wait: waitForMove, peer: stopped, client: stopped },
  { command: 'fault move echo', wait: waitForMove, peer: stopped, client: stopped },
])('after lab $command, a peer sees $peer and a client $client', async ({ command, wait, peer, client }) => {
  await startObservers();

  await lab.mustRun(...command.split(' '));
  if (wait) await lab.mustRun(...wait);

  expect(await readObservations()).toEqual([peer, client]);
});

test('a frozen guest keeps its connections, and answers again once it is resumed', async () => {
  await startObservers();

  await lab.mustRun('fault', 'pause', 'molly');
  await lab.mustRun('fault', 'end');

  expect(await readObservations()).toEqual([unaffected, unaffected]);
});

test('a container keeps its unsynced data after a power loss, as lab check warns', async () => {
  await startObservers();
  await lab.sh('molly', 'echo kept > /root/unsynced');

  await lab.mustRun('fault', 'power', 'molly');
  await lab.mustRun('fault', 'end');

  await expect.poll(() => lab.sh('molly', 'cat /root/unsynced'), { timeout: 60_000 }).toBe('kept');
});
