import { expect, test } from 'vitest';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import type { SandboxMachine } from '../../../src/config/lab.ts';
import type { CommandChange } from '../../../src/model/change.ts';
import type { LabError } from '../../../src/model/errors.ts';
import type { Argv, Host, CommandResult } from '../../../src/model/host.ts';
import type { Step, Task } from '../../../src/model/step.ts';
import { createAppArmorProfile } from '../../../src/places/sandbox/host/allow-namespaces.ts';
import { assertSandboxRequirements } from '../../../src/places/sandbox/host/requirements.ts';
import { getSandboxPaths } from '../../../src/places/sandbox/host/paths.ts';
import { destroySandboxChapter } from '../../../src/places/sandbox/host/stop.ts';

type StringMap = Readonly<Record<string, string>>;

const adaMachine: SandboxMachine = {
  name: 'local',
  isRoot: false,
  processor: 'x86_64',
  state: '/ada/state',
  cache: '/ada/cache',
  buildsImages: true,
};
const createLab = (machine: SandboxMachine) => ({ ...parseLab('guests: {molly: {}}', 'lab.yaml'), machine });

/**
 * Creates a machine on which the preflight sandbox exits with the given output. All other programs and files behave
 * as on a healthy machine.
 */
function createFakeMachine(output: string, overrides: StringMap = {}, extraFiles: StringMap = {}): Host {
  const user = { 'id -un': 'ada\n', 'id -u': '1000\n' };
  const defaults = { ...user, 'uname -r': '6.1.0-41-amd64\n', 'stat -f': '99999999 4096\n' };
  const responses: Readonly<Record<string, string | undefined>> = { ...defaults, ...overrides };
  const read = async ([program = '', option = '']: readonly string[]) => {
    const stdout = responses[`${program} ${option}`] ?? '';
    return { code: stdout === 'fails' ? 1 : 0, stdout, stderr: '' };
  };
  const subordinate = 'ada:100000:65536';
  const files: StringMap = { '/etc/subuid': subordinate, '/etc/subgid': subordinate, ...extraFiles };
  return {
    name: 'local',
    stat: async (path: string) => (path.startsWith('/etc/apparmor.d/') && !(path in files) ? undefined : {}),
    readFile: async (path: string) => Buffer.from(files[path] ?? ''),
    list: async () => [],
    read,
    run: async () => ({ ending: 'exited', code: 0, stdout: output, stderr: '' }),
  } as unknown as Host;
}

const check = (host: Host, machine = adaMachine) =>
  assertSandboxRequirements(host, [], createLab(machine)).catch((error: unknown) =>
    String((error as LabError).explain()),
  );

const unshareError = 'unshare: unshare failed: Operation not permitted';

test.each([
  ['mount: proc: permission denied.', 'enable nesting'],
  ['mount: root: wrong fs type, bad option, bad superblock on overlay, missing codepage …', 'on a volume'],
  ['perl is built for neither x86_64 nor arm64', 'use a 64-bit OS'],
  [unshareError, 'run lab as root'],
])('if the preflight sandbox fails with "%s", the hint is: %s', async (output, hint) => {
  const error = await check(createFakeMachine(`${output}\n       dmesg(1) may have more information`));
  expect(error).toContain(`cannot start a sandbox: ${output}\n`);
  expect(error).toContain(hint);
});

test('in a container, all missing requirements are reported together', async () => {
  const error = await check(createFakeMachine('mount: root: … on overlay', { 'test -r': 'fails' }));
  expect(error).toMatch(/cannot open .*\/dev\/net\/tun\n(.*\n){2}.*start the container with --privileged/);
  expect(error).toMatch(/on overlay\n.*set "directory".*\n.*on a volume/);
});

test('a machine passes if the preflight sandbox starts', async () => {
  expect(await check(createFakeMachine('ready\n'))).toBeUndefined();
});

test('root in a container is warned about the cost of --privileged', async () => {
  expect(await check(createFakeMachine(unshareError), { ...adaMachine, isRoot: true })).toContain(
    '--privileged (this gives the container root access to the host)',
  );
});

const ubuntu = { '/proc/sys/kernel/apparmor_restrict_unprivileged_userns': '1\n' };
const withoutIds = { '/etc/subuid': '' };
const profile = createAppArmorProfile(process.execPath);

test('on Ubuntu, the first error lists everything missing, the narrow fix, then the broad fix’s cost', async () => {
  const lines = (await check(createFakeMachine(unshareError, {}, { ...ubuntu, ...withoutIds })))?.split('\n');

  expect(lines).toEqual([
    'this machine cannot run a lab yet:',
    '  - ada has fewer than 65536 subordinate IDs in /etc/subuid or /etc/subgid',
    '    run: sudo usermod --add-subuids 165536-231071 --add-subgids 165536-231071 ada',
    `  - cannot start a sandbox: ${unshareError}`,
    `    permanently allow user namespaces for ${process.execPath} only`,
    `      run: ${profile.install}`,
    '    or allow user namespaces system-wide until the next reboot',
    '      run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0',
    expect.stringMatching(/^ {4}or run lab as root: sudo /),
    '  to try a simulated lab instead, run: lab up --cookbook',
  ]);
});

test.each([
  ['it is already installed', { [profile.path]: '' }, adaMachine],
  ['unshare has its own profile', { '/etc/apparmor.d/unshare-userns-restrict': '' }, adaMachine],
  [
    'sshd starts the sandbox',
    {},
    { ...adaMachine, login: { destination: 'server', at: 'ssh://server', shared: 'test' } },
  ],
])('no AppArmor profile is suggested when it cannot help because %s', async (_, files, machine) => {
  const error = await check(createFakeMachine(unshareError, {}, { ...ubuntu, ...files }), machine);
  expect(error).toContain('until the next reboot');
  expect(error).not.toContain('cluster-lab-');
});

test('a preflight failure caused only by a missing package adds no misleading hint', async () => {
  expect(await check(createFakeMachine('env: perl: not found', {}, withoutIds))).not.toContain(
    'cannot start a sandbox',
  );
});

test('lab destroy suggests the same fixes as lab up, except running as root, whose labs are separate', async () => {
  const host = createFakeMachine(unshareError, {}, ubuntu);
  const removal = destroySandboxChapter(createLab(adaMachine)).steps.at(-1) as Step<Task>;

  const [remove] = (await removal.plan({ host, on: () => host })) as CommandChange[];
  const hint =
    remove?.explain?.({ stderr: "rm: cannot remove 'changes/etc': Permission denied\n" } as CommandResult) ?? 'none';

  expect(await check(host)).toContain(String(hint).replace(/^/gm, '    '));
  expect(String(hint)).not.toContain('as root');
});

test('concurrent runs use different directories for their preflight sandboxes', async () => {
  const directories: string[] = [];
  const run = async (argv: Argv) => (
    directories.push(...argv.slice(4, 5)),
    { ending: 'exited', code: 0, stdout: 'ready', stderr: '' }
  );
  const host = { ...createFakeMachine(''), run } as Host;

  await Promise.all([check(host), check(host)]);

  expect(new Set(directories).size).toBe(2);
});

test('lab destroy leaves the unfinished image of a lab with the same name in another directory', async () => {
  const [ourStaging, otherStaging] = [adaMachine, { ...adaMachine, state: '/ada/other' }].map(
    (machine) => `box-0${getSandboxPaths('lolcats', machine).stagingSuffix}`,
  );
  const host = { ...createFakeMachine(''), list: async () => [ourStaging, otherStaging] } as Host;
  const removal = destroySandboxChapter(createLab(adaMachine)).steps.at(-1) as Step<Task>;

  const changes = (await removal.plan({ host, on: () => host })) as CommandChange[];

  expect(changes.map(({ why }) => why).filter((why) => why?.includes('cache'))).toEqual([
    `rm -rf /ada/cache/${ourStaging}`,
  ]);
});

test('root is told about the sysctl too, but not to run lab as root', async () => {
  const host = createFakeMachine(unshareError, {}, { '/proc/sys/kernel/unprivileged_userns_clone': '0' });

  const error = await check(host, { ...adaMachine, isRoot: true });

  expect(error).toContain('sysctl kernel.unprivileged_userns_clone=1');
  expect(error).not.toContain('as root');
});
