import type { LabContext } from '../../labs/context.ts';
import type { NetworkAccess } from '../../labs/place.ts';
import { emitNotice } from '../../labs/session.ts';
import { getErrorMessage } from '../../model/errors.ts';
import { listSandboxHosts } from './host/paths.ts';
import { getSandboxNsenterArgs, readSandboxInitPid } from './host/start.ts';
import { openTunnel } from './tunnel/open-tunnel.ts';

/** Runs "$@" with the file $0 mounted over /etc/hosts. Only that program and its children see the mount. */
const bindHostsScript = 'mount --bind "$0" /etc/hosts && exec "$@"';

/** Implements `Capabilities.joinNetwork`: through the sandbox's network namespace, or a tunnel if it is remote. */
export async function joinSandboxNetwork(context: LabContext, hostsPath: string): Promise<NetworkAccess | undefined> {
  const { session, lab, hosts } = context;
  const [sandbox] = listSandboxHosts(lab);
  const { machine } = sandbox;
  if (machine.login)
    return openTunnel(context, hostsPath).catch((error: unknown) => {
      emitNotice(session, `${getErrorMessage(error)}\n  tests and clients can reach the guests only with ssh`);
      return undefined;
    });
  const leader = await readSandboxInitPid(hosts.host('local'), sandbox);
  if (!leader) return undefined;
  // Only root can enter the network namespace directly. Other users must also enter the sandbox's user namespace.
  const target = machine.isRoot ? ['--target', String(leader)] : getSandboxNsenterArgs(machine, leader);
  const withHosts = ['unshare', '--mount', 'sh', '-c', bindHostsScript, hostsPath];
  return { wrap: (argv) => ['nsenter', ...target, '--net', ...withHosts, ...argv] };
}
