import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { withLabContext } from '../../../src/labs/open.ts';
import type { ClusterView } from '../../../src/drivers/clusters/view.ts';
import { selectFenceScenario, type FenceScenarioOptions } from '../../../src/experiment/fence-tests/select-scenario.ts';
import { runFenceExperiment } from '../../../src/experiment/fence-tests/run-fence-test.ts';
import { FenceTestObserver } from '../../../src/experiment/fence-tests/fence-test-observer.ts';
import type { Guest } from '../../../src/config/lab.ts';
import { filterLabToNodes } from '../../../src/config/nodes.ts';
import type { Host } from '../../../src/model/host.ts';
import { getLocalMachine } from '../../../src/places/sandbox/machines.ts';
import { createRunningLabCopy } from '../../cli/process.ts';
import { createResolver } from '../../lab-resolver.ts';
import { places } from '../../../src/places/index.ts';

/** The cluster's reaction to the fault. */
interface Reaction {
  /** The exit code of the command that injects the fault. */
  readonly code?: number;
  /** The domains that have changed. '' means powered off. */
  readonly domains?: Readonly<Record<string, string>>;
  readonly view?: Partial<ClusterView>;
}

const rings = 'networks: {lan: {cluster: true}, ring: {cluster: true}}';

/**
 * Runs the first half of a fence test against a fake cluster.
 * @returns the failure, or confirmation that the shared disk was checked
 */
async function runFirstHalf(
  options: FenceScenarioOptions,
  { code = 0, domains = {}, view }: Reaction,
  onProgress: (message: string) => void = () => {},
): Promise<string> {
  const text = `hypervisor: kvm\nguests: {molly: {}, frederick: {}}\n${rings}`;
  const lab = filterLabToNodes(createResolver(text, 'lab.yaml')({ machine: getLocalMachine() }));
  const scenario = selectFenceScenario(lab, options);
  let isInjected = false;
  const host: Partial<Host> = {
    run(argv) {
      isInjected = true;
      return Promise.resolve({ argv, ending: 'exited', code, stdout: '', stderr: '' });
    },
    // corosync-cfgtool(8) shows a lost link.
    read: (argv) => Promise.resolve({ argv, code: 0, stdout: 'nodeid: 2: disconnected', stderr: '' }),
    readFile: (path) => Promise.resolve(path.endsWith('boot_id') ? Buffer.from('a boot id') : observer.token),
    writeFile: () => Promise.resolve(),
  };
  const observer = new FenceTestObserver(lab, scenario.survivor, () => host as Host);
  observer.onProgress = onProgress;
  observer.readDomainId = ({ name }: Guest) => Promise.resolve((isInjected ? domains[name] : undefined) ?? 'old');
  observer.readClusterView = () =>
    Promise.resolve({ quorate: true, online: ['molly', 'frederick'], fencing: {}, ...(isInjected && view) });
  await observer.recordBaseline();
  const result = scenario.run(observer).then(
    () => ('wroteOnMs' in observer.measured ? 'checked' : 'the shared disk was not checked'),
    (error: unknown) => (error as Error).message,
  );
  await vi.runAllTimersAsync();
  return result;
}

describe('the first half of a fence test', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  const fenced = { domains: { frederick: 'new' }, view: { online: ['molly'] } };
  const fencingScenarios: readonly FenceScenarioOptions[] = [
    { real: 'frederick' },
    { crash: 'frederick' },
    { partition: true },
  ];

  describe.each(fencingScenarios)('%j', (options) => {
    test.each<[string, Reaction, RegExp]>([
      ['passes if the victim is fenced', fenced, /^checked$/],
      ['fails if the fault cannot be injected', { ...fenced, code: 1 }, /exited with code 1$/],
      ['fails if no guest goes down', { view: fenced.view }, /^no node was fenced|but frederick kept running$/],
      ['fails if the victim stays online', { domains: fenced.domains }, /^the cluster does not know that frederick/],
      [
        'fails if the victim stays unclean',
        { ...fenced, view: { online: ['molly'], unclean: ['frederick'] } },
        /^the cluster does not know that frederick/,
      ],
      ['fails if both go down', { ...fenced, domains: { molly: '', frederick: '' } }, /, but only/],
      ['fails without quorum', { ...fenced, view: { online: ['molly'], quorate: false } }, /^molly lost quorum$/],
    ])('%s', async (_, reaction, result) => {
      expect(await runFirstHalf(options, reaction)).toMatch(result);
    });

    test('only a partition may fence the other guest', async () => {
      const result = await runFirstHalf(options, { domains: { molly: 'new' }, view: { online: ['frederick'] } });
      expect(result).toBe(options.partition ? 'checked' : 'molly was fenced, but only frederick should have been');
    });
  });

  test.each<[string, Reaction]>([
    ['waiting for a guest to be fenced', {}],
    ['waiting for the cluster to confirm that frederick was fenced', { domains: fenced.domains }],
  ])('shows that it is %s', async (message, reaction) => {
    const onProgress = vi.fn();

    await runFirstHalf({ crash: 'frederick' }, reaction, onProgress);

    expect(onProgress).toHaveBeenLastCalledWith(message);
  });

  test.each<[FenceScenarioOptions, Reaction, string]>([
    [{ real: 'frederick', off: true }, fenced, 'frederick was not powered off'],
    [{ cutLink: 'ring' }, {}, 'checked'],
    [{ cutLink: 'ring' }, fenced, 'frederick was fenced unnecessarily'],
    [{ cutLink: 'ring' }, { view: fenced.view }, 'frederick is not online'],
  ])('%j with %j results in: %s', async (options, reaction, result) => {
    expect(await runFirstHalf(options, reaction)).toBe(result);
  });
});

/**
 * Fences frederick in a simulated lab.
 * @param interceptRead - can override the contents of files read from a guest
 */
async function runSimulatedFenceTest(
  interceptRead: (path: string, bytes: Uint8Array | undefined) => Uint8Array | undefined,
) {
  const cwd = await createRunningLabCopy();
  const originalCwd = process.cwd();
  process.chdir(cwd);
  onTestFinished(() => process.chdir(originalCwd));
  const summary = await withLabContext({ host: 'simulated:world', places }, (context) => {
    const lab = filterLabToNodes(context.lab);
    const scenario = selectFenceScenario(lab, { real: 'frederick' });
    const observer = new FenceTestObserver(lab, scenario.survivor, (name) => context.hosts.host(name));
    const overrides = (host: Host): Partial<Host> => ({
      readFile: async (path) => interceptRead(path, await host.readFile(path)),
    });
    const wrapHost = (host: Host) =>
      new Proxy(host, {
        get(target, key: keyof Host) {
          const value = overrides(target)[key] ?? Reflect.get(target, key);
          return typeof value === 'function' ? value.bind(target) : value;
        },
      });
    // Each run gives the observer its own connections.
    let { host } = observer;
    Object.defineProperty(observer, 'host', {
      get: () => (name: string) => wrapHost(host(name)),
      set: (value: typeof host) => (host = value),
    });
    return runFenceExperiment(context, observer, scenario);
  });
  return { ...summary, page: readFileSync(join(cwd, summary.report), 'utf8') };
}

test('a fence test fails if the shared disk loses a file, but still recovers the guest', async () => {
  const { passed, verdict, measured, page } = await runSimulatedFenceTest((path, bytes) =>
    path.endsWith('.real-frederick') ? undefined : bytes,
  );
  expect(passed).toBe(false);
  expect(verdict).toBe('shared disk: /shared/.real-frederick was lost even though frederick had written and synced it');
  expect(measured).toHaveProperty('rejoinedMs');
  expect(page).toMatch(/<title>reboot-frederick failed .* was lost/);
});

test('a fence test fails if the victim’s boot id is unchanged', async () => {
  const { passed, verdict } = await runSimulatedFenceTest((path, bytes) =>
    path.endsWith('/boot_id') ? Buffer.from('same') : bytes,
  );
  expect(passed).toBe(false);
  expect(verdict).toMatch(/; fencing: the boot ID shows that frederick never rebooted$/);
});
