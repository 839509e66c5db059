import { getPrimaryGuest, type Lab } from '../../../config/lab.ts';
import { getHostPaths } from '../../../config/paths.ts';
import { type Change, command, type CommandChange, placeholderChange, decodeText } from '../../../model/change.ts';
import { CommandFailedError, NotReadyError } from '../../../model/errors.ts';
import type { Argv, Host, HostReader } from '../../../model/host.ts';
import { runOrThrow, runToExit } from '../../../util/run-or-throw.ts';
import { pollIgnoringFailures } from '../../../util/poll.ts';
import { getFenceXvmFlags } from '../fence-xvm.ts';
import { stepIds } from '../../../model/ids.ts';

/**
 * Reads the flags that this host's fence_xvmd supports from its usage message. They vary across the 2006 to 2009
 * releases: -L and -X were added first, then -U and -I in 2008.
 */
export async function readSupportedXvmdFlags(host: HostReader): Promise<ReadonlySet<string>> {
  const { stdout, stderr } = await host.read(['fence_xvmd', '-h']);
  return new Set([...`${stdout}${stderr}`.matchAll(/^\s+(-[A-Za-z])\b/gm)].map(([, flag]) => flag as string));
}

/** Returns the fence_xvmd flags that depend only on lab.yaml. */
const getConfiguredFlags = (lab: Lab) => [...(lab.dom0Cluster === 'none' ? ['-LX'] : []), ...getFenceXvmFlags(lab)];

/** Returns the changes expected to start fence_xvmd, for a dry run in which the key does not exist yet. */
export const planExpectedXvmdStart = (lab: Lab, { argv }: CommandChange): readonly Change[] => [
  placeholderChange(`if fence_xvmd does not support -I, run: ip route replace ${lab.fencing.address} dev INTERFACE`, {
    creates: 'a route (if needed)',
  }),
  placeholderChange('if fence_xvmd is running with different options, run: killall fence_xvmd', {
    starts: 'fence_xvmd',
  }),
  command([...argv, ...getConfiguredFlags(lab)], {
    starts: 'fence_xvmd',
    why: `add -I ${lab.network.bridge} and -U xen:/// if fence_xvmd supports them`,
  }),
];

/**
 * Builds the fence_xvmd command line for this lab and host. The Xen URI is explicit because the default has been
 * QEMU since 2008.
 * @param start - the base command, without lab-specific or host-specific flags
 */
export async function resolveXvmdArgv(host: HostReader, lab: Lab, start: Argv = ['fence_xvmd']): Promise<Argv> {
  const flags = await readSupportedXvmdFlags(host);
  return [
    ...start,
    ...getConfiguredFlags(lab),
    ...(flags.has('-I') ? ['-I', lab.network.bridge] : []),
    ...(flags.has('-U') ? ['-U', 'xen:///'] : []),
  ];
}

/**
 * Reads fence_xvmd's PID and command line. The program's directory is stripped to match `resolveXvmdArgv`.
 * @returns undefined if fence_xvmd is not running
 */
export async function readXvmdProcess(host: HostReader) {
  const { code, stdout } = await host.read(['pidof', 'fence_xvmd']);
  const [pid = ''] = stdout.trim().split(/\s+/);
  if (code !== 0) return undefined;
  const args = decodeText(await host.readFile(`/proc/${pid}/cmdline`))?.split('\0') ?? [];
  return { pid, line: ['fence_xvmd', ...args.slice(1)].join(' ').trimEnd() };
}

/** Compares the running fence_xvmd with the desired command line and route. */
export async function readXvmdStatus(host: HostReader, lab: Lab, start?: Argv) {
  const [running, desiredArgv, route] = await Promise.all([
    readXvmdProcess(host),
    resolveXvmdArgv(host, lab, start),
    planMulticastRoute(host, lab),
  ]);
  return { running, desiredArgv, route, isUpToDate: running?.line === desiredArgv.join(' ') && route.length === 0 };
}

/** Managed routes are tagged with this protocol number (rtnetlink(7)) so that `lab destroy` can find them. */
const managedRouteArgs = ['proto', '225'] as const;

/**
 * Plans the route that older fence_xvmd versions need. Before September 2008 there was no -I flag to select a NIC.
 * Those versions listen on whichever NIC the multicast group is routed through, and exit if there is no route.
 */
export async function planMulticastRoute(host: HostReader, lab: Lab): Promise<readonly Change[]> {
  const { address } = lab.fencing;
  const readNicTo = async (to: string) => / dev (\S+)/.exec((await host.read(['ip', 'route', 'get', to])).stdout)?.[1];
  const [flags, multicastNic, guestNic] = await Promise.all([
    readSupportedXvmdFlags(host),
    readNicTo(address),
    readNicTo(getPrimaryGuest(lab).address),
  ]);
  if (flags.has('-I') || guestNic === undefined || multicastNic === guestNic) return [];
  return [command(['ip', 'route', 'replace', address, 'dev', guestNic, ...managedRouteArgs])];
}

export async function planMulticastRouteRemoval(host: HostReader): Promise<readonly Change[]> {
  const { stdout } = await host.read(['ip', 'route', 'show', ...managedRouteArgs]);
  return stdout.trim() === '' ? [] : [command(['ip', 'route', 'flush', ...managedRouteArgs])];
}

/**
 * Checks that dom0 has the fencing key. Without one, fence_xvmd accepts any fence request from the network
 * (observed with the January 2008 version).
 * @throws NotReadyError if the key is missing
 */
export async function assertFencingKeyExists(host: HostReader, { fencing: { key } }: Lab): Promise<void> {
  if (((await host.stat(key))?.size ?? 0) > 0) return;
  throw new NotReadyError(
    stepIds.fencingKey,
    `fencing key ${key} is missing on dom0; without it, fence_xvmd would accept requests from anyone on the network`,
  );
}

const timeoutMs = 30_000;

/** The commands to stop fence_xvmd, run it in the foreground and restart it in the background. */
export type XvmdForegroundCommands = Readonly<Record<'stop' | 'listen' | 'restart', CommandChange>>;

/**
 * Runs a test with fence_xvmd in the foreground, the only mode in which it logs requests. Restarts the daemon in
 * the background afterwards, even on failure.
 *
 * script(1) provides a terminal. Without one, fence_xvmd buffers its output, and versions before October 2007 do
 * not flush it on exit.
 * @param test - receives a function that stops fence_xvmd and reads its output
 */
export async function withXvmdInForeground<T>(
  dom0: Host,
  lab: Lab,
  { stop, listen, restart }: XvmdForegroundCommands,
  test: (readLog: () => Promise<readonly string[]>) => Promise<T>,
): Promise<T> {
  await assertFencingKeyExists(dom0, lab);
  // Log to the lab's state directory so that `lab destroy` removes the file.
  const outputPath = `${getHostPaths(lab).state}/fence_xvmd.log`;
  try {
    await stopDaemon(dom0, stop);
    const argv = await resolveXvmdArgv(dom0, lab, listen.argv);
    // The arguments need no quoting, because lab.yaml forbids special characters in paths, bridges and addresses
    // (config/schema/values.ts).
    // script(1) copies all output to the file. Its own output must be redirected, or the command would never
    // return.
    const line = `nohup script -qfc '${argv.join(' ')}' ${outputPath} > /dev/null 2>&1 < /dev/null &`;
    await runOrThrow(dom0, ['sh', '-c', line]);
    await pollIgnoringFailures(
      async () => (await isUdpPortBound(dom0, lab.fencing.port)) || (await readXvmdProcess(dom0)) === undefined,
      timeoutMs,
    );
    return await test(async () => {
      await stopDaemon(dom0, stop);
      return (decodeText(await dom0.readFile(outputPath)) ?? '').trimEnd().split(/\r?\n/);
    });
  } finally {
    await stopDaemon(dom0, stop);
    await runOrThrow(dom0, await resolveXvmdArgv(dom0, lab, restart.argv));
  }
}

/**
 * Returns whether a UDP port is bound. Each /proc/net/udp row starts with a slot number and the local address, with
 * the port in hexadecimal.
 */
async function isUdpPortBound(dom0: Host, port: number): Promise<boolean> {
  const portSuffix = `:${port.toString(16).toUpperCase().padStart(4, '0')} `;
  const rows = decodeText(await dom0.readFile('/proc/net/udp'))?.split('\n') ?? [];
  return rows.some((row) => /^ *\d+: \S+ /.exec(row)?.[0].endsWith(portSuffix));
}

/**
 * Stops fence_xvmd with SIGTERM. SIGINT would not work, because sh(1) makes background commands ignore it.
 * @throws CommandFailedError if the daemon does not exit
 */
async function stopDaemon(dom0: Host, stop: CommandChange): Promise<void> {
  const before = await readXvmdProcess(dom0);
  if (!before) return;
  const { argv, code, stderr } = await runToExit(dom0, stop.argv);
  const isGone = async () => (await readXvmdProcess(dom0))?.pid !== before.pid;
  const hasExited = code === 0 ? await pollIgnoringFailures(isGone, timeoutMs) : await isGone();
  if (hasExited) return;
  throw new CommandFailedError({ host: dom0.name, argv, code, stderr });
}
