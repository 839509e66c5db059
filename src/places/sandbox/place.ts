import { dirname, join } from 'node:path/posix';
import type { Lab, LabHost } from '../../config/lab.ts';
import { getDrivers } from '../../drivers/index.ts';
import { buildExecProxyCommand, buildJumpProxyCommand } from '../../hosts/ssh.ts';
import type { LabContext } from '../../labs/context.ts';
import { formatLabLocation } from '../../labs/host-location.ts';
import type { Capabilities, LabConnections, Place } from '../../labs/place.ts';
import { machineRegistryEntryPath, readMachineRegistry } from '../../labs/registry.ts';
import { type ResolvedSession, emitNotice } from '../../labs/session.ts';
import type { HostPool } from '../../model/host.ts';
import { canSandboxUseKvm } from '../../steps/kvm-access.ts';
import { assertDefined } from '../../util/assert-defined.ts';
import { registerLab, writeEntryOrWarn } from '../register-lab.ts';
import { createTimeoutScale } from '../timeout-scale.ts';
import { buildSandboxChapter } from './chapter.ts';
import { confirmDirectory } from './directory.ts';
import { readDom0SshTarget } from './dom0/steps.ts';
import { simulateFreshSandbox } from './fresh-sandbox.ts';
import { buildSandboxSshProxy } from './host/channel.ts';
import { readImageTagDigests } from './host/container-rootfs.ts';
import { buildLogoutWarning } from './host/logout.ts';
import { listSandboxHosts, sandboxCreatorFilePath } from './host/paths.ts';
import { killSandboxHostCommand } from './host/stop.ts';
import { joinSandboxNetwork } from './join-network.ts';
import { assertSandboxCanStart, assertSandboxWithinLimits } from './machine-checks.ts';
import { isSameMachine, localMachineEntry } from './machine-connection.ts';
import { pullAndPinOciImages, resolveOciDigests } from './oci/pull.ts';
import { getOuterSandboxLab } from './outer-lab.ts';
import { removeSandbox } from './remove.ts';
import { createStateReaders } from './state.ts';
import { explainErrorIfSandboxStopped } from './stopped-sandbox.ts';
import { createWorkerSupport } from './workers.ts';
import filterLoginOutputScript from '../../hosts/filter-login-output.sh';

/** Sandboxes often run without KVM, so they get more time. */
const minTimeoutScale = 3;

/** Creates the place for a lab whose hosts lab creates itself, on `lab.machine`. */
export function createSandboxPlace(lab: Lab, session: ResolvedSession, connections: LabConnections): Place {
  const { hosts } = connections;
  const [sandbox] = listSandboxHosts(lab);
  const machine = sandbox.machine.name;
  const context = { session, lab, hosts };
  return {
    ...connections,
    ...createStateReaders(lab, hosts),
    capabilities: getCapabilities(lab, hosts),
    machines: [machine],
    lockPath: `${sandbox.state}.lock`,
    creatorPath: sandboxCreatorFilePath(sandbox),
    timeoutScale: createTimeoutScale(hosts, machine, minTimeoutScale),
    pause: 50,

    approveWrites: (options) => confirmDirectory(context, options),
    assertHostsCanStart: (caller) => assertSandboxCanStart(caller, lab, hosts),
    inspectHosts: () => readImageTagDigests(hosts.host(machine), sandbox.systems, lab),
    assertWithinLimits: (resolved) => assertSandboxWithinLimits(resolved, hosts),

    buildHostChapters: (resolved) => [buildSandboxChapter(resolved)],
    async prepare(opened, options) {
      const warning = await buildLogoutWarning(hosts.host(machine), sandbox.machine);
      if (warning !== undefined) emitNotice(opened.session, warning);
      return pullAndPinOciImages(opened, options);
    },
    resolveImageDigests: resolveOciDigests,
    register: registerSandbox,
    async simulateNewHosts(resolved) {
      // A log means that the sandbox has run before, so its contents cannot be predicted while it is off.
      if (await hosts.host(machine).stat(sandbox.consoleLog)) return undefined;
      return simulateFreshSandbox(resolved, await canSandboxUseKvm(hosts.host(machine)));
    },
    dryRunFacts: { sandbox: { machine, directory: dirname(sandbox.state) } },
    explainError: (error) => explainErrorIfSandboxStopped(context, error),

    getSnapshotTarget: getOuterSandboxLab,
    buildProxyCommand: (host, directory) => buildProxyCommand(lab, hosts, host, directory),
    remove: removeSandbox,
  };
}

function getCapabilities(lab: Lab, hosts: HostPool): Capabilities {
  const sandboxHosts = listSandboxHosts(lab);
  const { machine } = sandboxHosts[0];
  return {
    hasRealGuests: true,
    // With Xen, the guests' network is inside the dom0.
    joinNetwork: getDrivers(lab).hypervisor.sandbox === 'host' ? joinSandboxNetwork : undefined,
    workers: machine.login ? undefined : createWorkerSupport(lab, hosts),
    cutHostPower(host) {
      const sandboxHost = assertDefined(
        sandboxHosts.find(({ name }) => name === host),
        'the sandbox host',
      );
      return { on: machine.name, argv: killSandboxHostCommand(sandboxHost).argv };
    },
  };
}

/** Also records the machine, whose image cache outlives the lab. */
async function registerSandbox(context: LabContext): Promise<void> {
  await registerLab(context, { isSandbox: true });
  const { session, lab } = context;
  const machine = { where: formatLabLocation(lab), directory: lab.directory };
  const known = [localMachineEntry, ...readMachineRegistry(session.env)];
  if (!known.some((other) => isSameMachine(other, machine)))
    await writeEntryOrWarn(session, machineRegistryEntryPath(machine, session.env), machine);
}

async function buildProxyCommand(lab: Lab, hosts: HostPool, host: LabHost, directory: string): Promise<string> {
  const local = hosts.host('local');
  const sandboxHosts = listSandboxHosts(lab);
  const sandboxHost = sandboxHosts.find(({ name }) => name === host.name) ?? sandboxHosts[0];
  if (getOuterSandboxLab(lab) !== lab) return buildJumpProxyCommand(await readDom0SshTarget(local, sandboxHost));
  const { login } = sandboxHost.machine;
  if (!login) return buildSandboxSshProxy(sandboxHost);
  const filter = join(directory, 'after-login');
  await local.writeFile(filter, Buffer.from(filterLoginOutputScript), 0o600);
  return buildExecProxyCommand(login, buildSandboxSshProxy(sandboxHost), filter);
}
