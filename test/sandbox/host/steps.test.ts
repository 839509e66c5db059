import { expect, test } from 'vitest';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import { listLabImages } from '../../../src/config/lab.ts';
import type { Step, Task } from '../../../src/model/step.ts';
import { getSandboxPaths } from '../../../src/places/sandbox/host/paths.ts';
import { sandboxChapter } from '../../../src/places/sandbox/host/steps.ts';
import { getLocalMachine } from '../../../src/places/sandbox/machines.ts';
import { guestImages, planChanges, sandboxLab } from '../planned-changes.ts';

const sandbox = getSandboxPaths(sandboxLab.name);

/** The systemd process of a sandbox whose first process has PID 7. */
const systemdProcFiles = { '/proc/7/task/7/children': '8', '/proc/8/comm': 'systemd\n' };

/** Returns the file that marks a finished image, given the build's changes. Paths may contain spaces. */
const getDigestPath = (lines: readonly string[]) => `/${lines.at(-1)?.split(' /').at(-3)}/digest`;

test.each(['host-image', 'guests-image', 'dom0-image'])('%s is built in the lab directory', async (id) => {
  const lines = await planChanges(id, {});
  expect(lines[0]).toContain(`${sandbox.systems}/`);
  expect(lines.slice(0, -1).join('\n')).not.toContain(sandbox.cache);
  expect(lines.join('\n')).not.toMatch(/\/dev\/shm|\/tmp/);
});

test('an unfinished image is built even if the sandbox directories exist', async () => {
  const partialFiles = { [sandbox.changes]: '', [sandbox.host]: '' };

  const digestPath = getDigestPath(await planChanges('guests-image', partialFiles));

  expect(digestPath).toContain(sandbox.systems);
  for (const result of [digestPath, sandbox.images])
    expect(await planChanges('guests-image', { ...partialFiles, [result]: '' })).toEqual([]);
});

test('slirp4netns runs outside the sandbox, where no sandbox process can take it over', async () => {
  const running = { [sandbox.pid]: '7\n', '/proc/7/cmdline': `${sandbox.state}/`, ...systemdProcFiles };
  const kvm = parseLab(`name: ${sandboxLab.name}\nhypervisor: kvm\nguests: {molly: {}}`, 'lab.yaml');
  const steps = sandboxChapter({ lab: kvm, hostPackages: [], guestImages }).steps as readonly Step<Task>[];

  const [blockRoutes, connect] = await planChanges('network', running, steps);

  // Routes to this machine and to cloud credential servers are blocked before the sandbox goes online.
  expect(blockRoutes).toContain(' --net ip -batch -\n');
  expect(blockRoutes).toContain('prohibit 169.254.0.0/16 ');
  expect(blockRoutes).toContain('prohibit 192.0.2.2 ');
  expect(connect).toMatch(/^setsid .* 8 .*slirp4netns /s);
  expect(connect).not.toContain('nsenter');
});

test('the sandbox sees a copy of an image from lab.yaml, because its root user could modify the original', async () => {
  const install = `install: {copy: /home/me/done.img, sha256: "${'0'.repeat(64)}"}`;
  const lab = parseLab(`hypervisor: kvm\nguests: {molly: {}}\nimage: {${install}}`, 'lab.yaml');
  const images = [{ image: lab.image, system: undefined, bootFiles: [], layer: [] }];
  const steps = sandboxChapter({ lab, hostPackages: [], guestImages: images }).steps as readonly Step<Task>[];
  const copy = `${getSandboxPaths(lab.name).state}/copied/home/me/done.img`;
  const copied = ` /home/me/done.img ${copy}\n`;

  const start = (await planChanges('run', { '/home/me/done.img': '' }, steps)).join('\n');

  expect(start).toContain(copied);
  expect(start).toContain(` ${copy} /home/me/done.img`);
  expect(start).not.toContain(' /home/me/done.img /home/me/done.img');

  // The next start copies the image only if it has changed, even if the new one is older.
  const planNextStart = async (modified: number) =>
    (await planChanges('run', { '/home/me/done.img': '', [copy]: '' }, steps, { [copy]: modified })).join('\n');
  expect(await planNextStart(0)).not.toContain(copied);
  expect(await planNextStart(9)).toContain(copied);
});

test('if one image is missing, the copies of the others keep their names', async () => {
  const install = (name: string) => `install: {copy: /srv/${name}.img, sha256: "${'0'.repeat(64)}"}`;
  const guests = `{molly: {image: {${install('a')}}}, rei: {image: {${install('b')}}}}`;
  const lab = parseLab(`hypervisor: kvm\nguests: ${guests}`, 'lab.yaml');
  const images = listLabImages(lab).map((image) => ({ image, system: undefined, bootFiles: [], layer: [] }));
  const steps = sandboxChapter({ lab, hostPackages: [], guestImages: images }).steps as readonly Step<Task>[];
  const pair = `${getSandboxPaths(lab.name).state}/copied/srv/b.img /srv/b.img`;
  expect((await planChanges('run', { '/srv/a.img': '', '/srv/b.img': '' }, steps)).at(-1)).toContain(pair);
  expect((await planChanges('run', { '/srv/b.img': '' }, steps)).at(-1)).toContain(pair);
});

test('if a server cannot build images, lab builds them here and copies them; it installs nothing there', async () => {
  const login = { destination: 'ada@server', at: 'ssh://ada@server', shared: 'test' };
  // No user of this machine has this home directory.
  const home = { state: '/home/somebody/.local/state/lab', cache: '/home/somebody/.cache/lab' };
  const machine = { name: 'ada@server', login, isRoot: false, processor: 'x86_64', buildsImages: false, ...home };
  const kvm = parseLab(`name: ${sandboxLab.name}\nhypervisor: kvm\nguests: {molly: {}}`, 'lab.yaml');
  const steps = sandboxChapter({ lab: { ...kvm, machine }, hostPackages: [], guestImages })
    .steps as readonly Step<Task>[];

  const [localSteps, remoteSteps] = [
    steps.filter(({ on }) => on === 'local'),
    steps.filter(({ on }) => on === machine.name),
  ];
  expect(localSteps.map(({ id }) => id)).toEqual(
    ['host-image', 'host-image-copy', 'guests-image', 'guests-image-copy'].map((name) => `sandbox.${name}`),
  );
  expect(remoteSteps.map(({ id }) => id)).not.toContain('sandbox.packages');

  const built = getDigestPath(await planChanges('host-image', {}, steps));
  expect(built).toContain(getLocalMachine().state);
  const [, copy] = await planChanges('host-image-copy', { [built]: '' }, steps);
  expect(copy).toMatch(/ssh .*ada@server .*\/home\/somebody\/\.local\/state\/lab\/box\/box\/systems\/box-/);
});

test('an older lab keeps its root filesystem in the cache, and the dependency is reported', async () => {
  const legacyFiles = { [sandbox.changes]: '', [sandbox.images]: '', [`${sandbox.host}/root`]: '' };

  expect(await planChanges('host-image', legacyFiles)).toEqual([]);
  expect(await planChanges('directories', legacyFiles)).toEqual(['wait']);
  expect(await planChanges('directories', { ...legacyFiles, [sandbox.systems]: '' })).toEqual([]);
});
