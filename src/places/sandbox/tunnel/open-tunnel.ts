import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { hasExited, startProgram, unrefChildProcess } from '../../../hosts/programs.ts';
import { getSharedConnectionName, sshRelayVariable } from '../../../hosts/ssh.ts';
import { LabError } from '../../../model/errors.ts';
import type { Argv } from '../../../model/host.ts';
import { toInlineScript } from '../../../model/sh.ts';
import { quoteArgv } from '../../../model/quote.ts';
import type { LabContext } from '../../../labs/context.ts';
import type { NetworkAccess } from '../../../labs/place.ts';
import enterTunnelScript from './enter-tunnel.pl';
import serveTunnelScript from './serve-tunnel.pl';

/*
 * A tunnel lets local programs reach every address of a lab on a remote sandbox. They run in a network namespace whose
 * IP packets travel over lab's SSH connection, so refused connections and timeouts are the guests' own. Neither
 * machine needs root.
 */

/** PERL_BADLANG stops perl from warning about a locale that is not installed. */
const perl = (script: string): Argv => ['env', 'PERL_BADLANG=0', 'perl', '-e', toInlineScript(script)];

/** Returns the command prefix that turns root in the tunnel's user namespace back into the user. Empty for root. */
function getUserPrefix(): readonly string[] {
  const [uid, gid] = [process.geteuid?.() ?? 0, process.getegid?.() ?? 0];
  return uid === 0 ? [] : ['unshare', `--map-user=${uid}`, `--map-group=${gid}`];
}

/** Returns the command prefix that lets `lab` in the tunnel log in to the sandbox's machine. */
async function readRelayPrefix({ hosts, lab: { machine } }: LabContext): Promise<readonly string[]> {
  if (!machine?.login) return [];
  const { stdout } = await hosts.host(machine.name).read(['printenv', 'SSH_CONNECTION']);
  // The client's address and port, then the server's (ssh(1)).
  const [, , address, port] = stdout.trim().split(' ');
  if (address === undefined || port === undefined) return [];
  return ['env', `${sshRelayVariable}=${getSharedConnectionName(machine.login)} [${address}]:${port}`];
}

/**
 * Returns a command that runs `argv` in a tunnel of its own.
 * @param hostsPath - the file that replaces /etc/hosts
 */
async function buildTunnelArgv(context: LabContext, hostsPath: string, argv: Argv): Promise<Argv> {
  const { lab, hosts, unreachableHosts } = context;
  const host = lab.hosts.find(({ name }) => !unreachableHosts.has(name)) ?? lab.firstHost;
  // A random link-local address (RFC 3927) is unlikely to collide with a lab's subnet or with another tunnel.
  const address = `169.254.${randomInt(1, 64)}.${randomInt(1, 255)}`;
  const server = await hosts.argv(host.name, [...perl(serveTunnelScript), address], false);
  const prefix = [...getUserPrefix(), ...(await readRelayPrefix(context))];
  return [...perl(enterTunnelScript), address, hostsPath, quoteArgv(server), ...prefix, ...argv];
}

/**
 * Opens a tunnel that many programs can share. It closes at the latest when lab exits.
 * @throws LabError if either end cannot be set up
 */
export async function openTunnel(context: LabContext, hostsPath: string): Promise<NetworkAccess> {
  const child = startProgram(await buildTunnelArgv(context, hostsPath, ['sh', '-c', 'echo ready; exec cat']));
  let errors = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => (errors += text));
  const describeFailure = () => errors.trim().replaceAll('\n', '; ') || 'the connection was closed';
  const isOpen = await Promise.race([once(child.stdout, 'data').then(() => true), child.then(() => false)]);
  if (!isOpen) throw new LabError(`cannot open a tunnel to the lab's network: ${describeFailure()}`);
  unrefChildProcess(child);
  const user = getUserPrefix();
  const relay = await readRelayPrefix(context);
  const namespaces = [...(user.length > 0 ? ['--user', '--preserve-credentials'] : []), '--net', '--mount', '--wd'];
  function assertOpen(): void {
    if (hasExited(child)) throw new LabError(`lost the tunnel to the lab's network: ${describeFailure()}`);
  }
  return {
    wrap(argv) {
      assertOpen();
      return ['nsenter', '--target', String(child.pid), ...namespaces, ...user, ...relay, ...argv];
    },
    tunnel: {
      assertOpen,
      close: () => child.stdin.end(),
      wrapStandalone: (argv) => buildTunnelArgv(context, hostsPath, argv),
    },
  };
}
