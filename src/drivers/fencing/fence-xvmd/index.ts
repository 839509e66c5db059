import { renderClusterConf, parseClusterConf } from '../../../formats/cluster-conf.ts';
import { renderMarkerText, stripMarkerChecksum } from '../../../formats/ownership-marker.ts';
import type { Lab, LabOnHost } from '../../../config/lab.ts';
import { $, type Change, command, type CommandChange, assignChangesToHost, decodeText } from '../../../model/change.ts';
import { RefusedError } from '../../../model/errors.ts';
import type { HostReaders, Task, Verification } from '../../../model/step.ts';
import { getOriginalBackupPath, planManagedFile, planManagedFileRemoval } from '../../../steps/managed-file.ts';
import { requireCondition, task } from '../../../steps/task.ts';
import { cmanClusterConfPath } from '../../clusters/cman/configuration.ts';
import { initScriptCommand, readInitServiceState } from '../../clusters/cman/init-service.ts';
import type { FenceDaemonInfo } from '../diagnose-request.ts';
import {
  buildFenceXvmRequest,
  runFenceXvm,
  fenceXvmDescription,
  fenceXvmDefaults,
  fenceXvmAgent,
} from '../fence-xvm.ts';
import type { FencingDriver, FenceGuestPair } from '../fencing-driver.ts';
import { runNullFenceTest, verifyFencePath } from '../null-test.ts';
import { restartXvmdFix, fenceXvmdChecks } from './checks.ts';
import {
  resolveXvmdArgv,
  readXvmdStatus,
  type XvmdForegroundCommands,
  planExpectedXvmdStart,
  withXvmdInForeground,
  readSupportedXvmdFlags,
  assertFencingKeyExists,
  readXvmdProcess,
  planMulticastRouteRemoval,
} from './process.ts';
import { advise, otherLabCommand, verbatim } from '../../../model/hint.ts';

const daemon: FenceDaemonInfo = {
  name: 'fence_xvmd',
  // yum has no `reinstall` before RHEL 5.3. The package is in the installation tree's Cluster directory.
  reinstallCommand: 'rpm -U --replacepkgs cman-2*.rpm',
  restartFix: () => restartXvmdFix,
};

/** The cookbook's fencing driver. fence_xvmd uses xend and needs a quorate cluster on dom0. */
export const fenceXvmdDriver: FencingDriver = {
  name: daemon.name,
  message: fenceXvmDescription,
  daemonPid: () => 'pidof fence_xvmd',
  stacks: ['cman'],
  // cluster.conf cannot specify a port: fence_xvm's `port` option is the IP port on RHEL 5 but the domain on RHEL
  // 6.
  rules: ({ fencing: { agent, options, port } }) =>
    Object.entries({ agent, options: Object.keys(options).length > 0, port: port !== fenceXvmDefaults.port })
      .filter(([, isSet]) => isSet)
      .map(([key]) => ({ path: ['fencing', key], message: 'cannot be set if cluster.stack is "cman"' })),
  agents: () => [{ ...fenceXvmAgent, packages: ['cman'] }],
  packages: ['cman'],
  // fence_xvmd uses its host's cluster, and a host can belong to only one cluster.
  claims: () => [
    {
      what: 'fence_xvmd',
      alternative: () =>
        advise(
          'a dom0 can run only one fence_xvmd: use another dom0, or remove the other lab: ',
          otherLabCommand('destroy', '--name', 'NAME'),
        ),
    },
  ],
  files: () => [cmanClusterConfPath],
  checks: fenceXvmdChecks,
  request: buildFenceXvmRequest,
  run: runFenceXvm,
  test: (lab, on, pair) => runNullFenceTest(daemon, lab, on, pair),

  /**
   * Stops cman or the standalone fence_xvmd. If dom0 originally had a cluster.conf, restores it and restarts cman.
   */
  async planRemoval({ host }, lab) {
    const [found, wanted, originalConf, removed, route] = await Promise.all([
      readXvmdProcess(host),
      resolveXvmdArgv(host, lab),
      host.stat(getOriginalBackupPath(cmanClusterConfPath)),
      planManagedFileRemoval(host, lab.name, cmanClusterConfPath),
      planMulticastRouteRemoval(host),
    ]);
    if (lab.dom0Cluster === 'none')
      return [
        ...(found?.line === wanted.join(' ') ? [command(['kill', '-TERM', found.pid], { stops: daemon.name })] : []),
        ...route,
      ];
    if (removed.length === 0) return route;
    const stop = command(['service', 'cman', 'stop'], { timeoutMs: 300_000 });
    return [stop, ...route, ...removed, ...(originalConf ? [initScriptCommand($`service cman start`)] : [])];
  },
};

type Dom0Cluster = Exclude<Lab['dom0Cluster'], 'none'>;

/** Writes the cluster.conf for a single-node cluster on dom0. */
export const ensureDom0ClusterConf = (lab: Lab, cluster: Dom0Cluster): Task =>
  task({ title: `Write a single-node ${cmanClusterConfPath}` }, (readers) => planClusterConf(readers, lab, cluster));

/** Verifies that one guest can fence another by sending `request` while fence_xvmd runs in the foreground. */
export function verifyFencingInForeground(
  lab: LabOnHost,
  pair: FenceGuestPair,
  commands: XvmdForegroundCommands,
  request: CommandChange,
): Verification {
  const { stop, listen, restart } = commands;
  const test: FencingDriver['test'] = (_, on) =>
    withXvmdInForeground(on(lab.host.name), lab, commands, (readLog) =>
      runNullFenceTest(daemon, lab, on, pair, request, readLog),
    );
  const verification = verifyFencePath(lab, pair, request, { ...fenceXvmdDriver, test });
  const changes = [
    ...assignChangesToHost(lab.host.name, [stop, { ...listen, starts: daemon.name }]),
    ...verification.changes,
    ...assignChangesToHost(lab.host.name, [
      { ...restart, starts: daemon.name, why: 'restart fence_xvmd in the background' },
    ]),
  ];
  return { ...verification, changes };
}

/** Starts cman on dom0. Its init script also starts fence_xvmd. */
export function ensureCmanStartedOnDom0(lab: LabOnHost, startCommand: CommandChange): Task {
  const start = initScriptCommand(startCommand);
  const waitPolicy = {
    timeoutMs: 120_000,
    hint: advise(
      'to investigate, run this on dom0: ',
      verbatim('cman_tool status; service cman status; tail /var/log/messages'),
    ),
  };
  return task({ title: 'Start the cluster stack on dom0', expectedChanges: [start], waitPolicy }, async ({ host }) => {
    if ((await readInitServiceState(host, 'cman')) === 'runs') return [];
    await assertFencingKeyExists(host, lab);
    return [start];
  });
}

/** Checks that fence_xvmd supports running without a cluster (`-LX`) and is not already serving a dom0 cluster. */
export function requireStandaloneXvmd(): Task {
  return requireCondition('Verify that fence_xvmd can run without a cluster', async ({ host }) => {
    const [flags, found] = await Promise.all([readSupportedXvmdFlags(host), readXvmdProcess(host)]);
    if (found && !found.line.includes(' -LX'))
      return {
        message: 'dom0 is already running fence_xvmd for its own cluster and cannot run a second instance',
        hint: advise(
          'use another dom0 or, if that cluster does not need fence_xvmd, run: ',
          verbatim('killall fence_xvmd'),
        ),
      };
    if (flags.has('-L') && flags.has('-X')) return undefined;
    return {
      message:
        'this version of fence_xvmd does not support -L and -X (added in RHEL 5.2), ' +
        'so it requires a single-node cluster on dom0',
      hint: 'to define a dom0 cluster, set dom0Cluster.name in lab.yaml (for example, to "londesktop")',
    };
  });
}

/** Runs fence_xvmd in the background with the lab's options, which cman's init script does not pass. */
export function ensureXvmdRunning(lab: LabOnHost, start: CommandChange): Task {
  const waitPolicy = {
    timeoutMs: 30_000,
    hint: advise(`check that ${lab.fencing.key} exists on dom0, then try: `, verbatim('fence_xvmd -fdddd')),
  };
  const expectedChanges = planExpectedXvmdStart(lab, start);
  const title = 'Run fence_xvmd in the background';
  const predictChanges = async ({ host }: HostReaders) => [
    ...planStopDaemon(await readXvmdProcess(host), lab),
    ...expectedChanges,
  ];
  return task({ title, expectedChanges, predictChanges, waitPolicy }, async ({ host }) => {
    const { running, desiredArgv, route, isUpToDate } = await readXvmdStatus(host, lab, start.argv);
    if (isUpToDate) return [];
    await assertFencingKeyExists(host, lab);
    return [...route, ...planStopDaemon(running, lab), command(desiredArgv, { starts: daemon.name })];
  });
}

/**
 * Stops fence_xvmd if it is running. If the lab has no dom0 cluster, an instance with a different key is serving
 * someone else's guests, so stopping it is destructive.
 */
function planStopDaemon(
  found: { readonly line: string } | undefined,
  { dom0Cluster, fencing }: Lab,
): readonly Change[] {
  if (!found) return [];
  const key = / -k (\S+)/.exec(found.line)?.[1] ?? fenceXvmDefaults.key;
  const isUnmanaged = dom0Cluster === 'none' && key !== fencing.key;
  return [
    {
      ...$`killall fence_xvmd`,
      destroys: isUnmanaged ? `the running daemon (${found.line}), which uses a different fencing key` : undefined,
    },
  ];
}

/**
 * Returns the changes that write cluster.conf.
 * @throws RefusedError if dom0's node name in lab.yaml does not match `uname -n`
 */
async function planClusterConf(readers: HostReaders, lab: Lab, cluster: Dom0Cluster): Promise<readonly Change[]> {
  const [bytes, uname] = await Promise.all([
    readers.host.readFile(cmanClusterConfPath),
    readers.host.read(['uname', '-n']),
  ]);
  const text = decodeText(bytes);
  const hostname = uname.stdout.trim();
  const { name, node = hostname } = cluster;
  if (node !== hostname)
    throw new RefusedError(
      `dom0's hostname is ${hostname} (uname -n), ` +
        `but dom0Cluster.node in lab.yaml is ${node}; cman requires them to match`,
      `set dom0Cluster.node to ${hostname}`,
    );
  const renderConf = (version: number) =>
    renderClusterConf({
      name,
      version,
      nodes: [{ name: node, id: 1 }],
      fenceXvmd: true,
      comment: renderMarkerText(lab.name),
    });
  // cman accepts a modified cluster.conf only if its version has increased.
  const version = text === undefined ? 0 : parseClusterConf(text, cmanClusterConfPath).version;
  if (text !== undefined && stripMarkerChecksum(text) === renderConf(version)) return [];
  const alternative =
    'keep the existing dom0 cluster and run fence_xvmd standalone (set dom0Cluster to "none" in lab.yaml)';
  return planManagedFile(readers, lab, {
    path: cmanClusterConfPath,
    mode: 0o640,
    text: renderConf(version + 1),
    alternative,
  });
}
