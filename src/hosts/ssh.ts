import { hash, randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { UnreachableError } from '../model/errors.ts';
import type { Argv } from '../model/host.ts';
import { createPrivateSocketDirectory } from '../util/private-directory.ts';
import { sh } from '../model/sh.ts';
import { poll } from '../util/poll.ts';
import filterLoginOutputScript from './filter-login-output.sh';
import type { HostChannel } from './channel.ts';
import { killProcessGroup, startProgram } from './programs.ts';
import { quoteArgv, quoteShellWord } from '../model/quote.ts';
import { createSshError } from './ssh-error.ts';
import { wrapArgvWithWorkLock } from './work-lock.ts';

/** An SSH destination. The user's SSH configuration also applies unless `options` overrides it. */
export interface SshLogin {
  /** The host, or `user@host`. */
  readonly destination: string;
  readonly port?: number;
  /** Extra ssh(1) arguments, such as `-i KEY`. */
  readonly options?: readonly string[];
}

const toSshOptions = (settings: readonly string[]) => settings.flatMap((setting) => ['-o', setting]);

/** ssh must never trust an unknown host or block on a prompt. Only `logIn` may enable prompts. */
const baseSettings = ['BatchMode=yes', 'StrictHostKeyChecking=yes'];

/** Host connections time out after 25 s, like the lock (lock.ts), so the next run does not find a dead one. */
const hostKeepaliveSettings = ['ServerAliveInterval=5', 'ServerAliveCountMax=4'];

/** Keepalive settings for a VM that may be emulated and busy. The connection times out after two minutes. */
export const guestKeepaliveSettings = ['ServerAliveInterval=15', 'ServerAliveCountMax=8'];

/**
 * Overrides ~/.ssh/config settings meant for interactive logins or tunnels: a remote command such as tmux, port
 * forwarding, a local command whose output would mix with lab's, a session without stdin or without a command, and
 * a limit on how long a command may be silent.
 * Older clients reject the newer settings. Only the first IgnoreUnknown counts, so it must also cover whatever the
 * user's own one lists; `readUserControlPath` still reports a misspelt setting.
 * Guest logins need no overrides, because they ignore the configuration.
 */
const overrides = [
  'IgnoreUnknown=*',
  'RemoteCommand=none',
  'ClearAllForwardings=yes',
  'PermitLocalCommand=no',
  'StdinNull=no',
  'SessionType=default',
  'ForkAfterAuthentication=no',
  'ChannelTimeout=none',
];

/** Returns the ssh arguments that a user would pass to connect manually. */
const buildManualArgs = ({ destination, port, options = [] }: SshLogin) => [
  ...options,
  ...(port === undefined ? [] : ['-p', String(port)]),
  destination,
];

/** Builds the ssh arguments. The login's options come first because ssh uses the first value of each setting. */
const buildSshArgs = (login: SshLogin, settings: readonly string[]) =>
  buildManualArgs({ ...login, options: [...(login.options ?? []), ...toSshOptions([...baseSettings, ...settings])] });

/** Prepends settings so that they override all others. */
const withSettings = (login: SshLogin, ...settings: readonly string[]): SshLogin => ({
  ...login,
  options: [...toSshOptions(settings), ...(login.options ?? [])],
});

const hostTimeoutSeconds = 15;

const buildHostArgs = (login: SshLogin) =>
  buildSshArgs(login, [...overrides, ...hostKeepaliveSettings, `ConnectTimeout=${hostTimeoutSeconds}`]);

/**
 * Builds the ssh arguments for logging in to a guest from a host. `-F` ignores the host's SSH configuration. A
 * busy, emulated guest's sshd may take more than 15 s to respond.
 */
const buildGuestArgs = (login: SshLogin) =>
  ['-F', '/dev/null', '-o', 'LogLevel=ERROR'].concat(
    buildSshArgs(login, [...guestKeepaliveSettings, 'ConnectTimeout=60']),
  );

/**
 * Encodes a command so that it survives any login shell. tcsh and fish treat quoted newlines, backslashes and
 * exclamation marks specially, so these are sent as octal escapes for printf(1).
 * The umask makes file modes the same for every user. PATH is extended because Debian omits mke2fs(8) and others
 * for regular users. `exec` lets lab's shell signal its whole process group; other commands do not use it because
 * they may be builtins (`lab ssh GUEST -- type ls`).
 * @param prelude - commands to run first, each terminated by a semicolon
 */
function encodeRemoteCommand(argv: Argv, prelude = ''): string {
  const execPrefix = argv[0] === 'sh' ? 'exec ' : '';
  const command = `${prelude}umask 022; PATH=$PATH:/usr/sbin:/sbin; ${execPrefix}${quoteArgv(argv)}`;
  const octal = (byte: string) => `\\${byte.charCodeAt(0).toString(8).padStart(3, '0')}`;
  const escaped = Buffer.from(command)
    .toString('latin1')
    .replace(/[^\w ./=-]/g, octal);
  return `exec sh -c 'eval "$(printf "${escaped}")"'`;
}

/** Output before this marker comes from the user's login scripts and is discarded by filter-login-output.sh. */
const outputMarker = 'lab-begins-here';
const printMarkerScript = `echo ${outputMarker}; echo ${outputMarker} >&2; `;

/**
 * Set for programs in a tunnel, which have no route to the host: the name of the shared connection and, after a space,
 * the `ADDRESS:PORT` at which the host reaches its own sshd.
 */
export const sshRelayVariable = 'LAB_SSH_RELAY';

/**
 * Once sshd refuses further sessions on a connection (MaxSessions), ssh logs in again. From a tunnel, that login
 * travels through the first connection, since sshd does not count forwarded ports.
 */
function withRelay(login: SshLogin, socket: string): SshLogin {
  const [connection, server] = process.env[sshRelayVariable]?.split(' ') ?? [];
  if (server === undefined || connection !== getSharedConnectionName(login)) return login;
  const relay = [...sshViaSocketArgv(socket), ...toSshOptions([...overrides, 'ProxyCommand=false']), '-W', server];
  const proxy = `ProxyCommand=${quoteForProxy([...relay, ...buildManualArgs({ ...login, options: [] })])}`;
  return { ...login, options: [...(login.options ?? []), ...toSshOptions([proxy])] };
}

/** Returns a `wrap` function that runs programs through the given control socket. */
const createSocketWrapper =
  (socket: string, login: SshLogin): HostChannel['wrap'] =>
  (argv, tty, lock) => {
    const client = withSettings(withRelay(login, socket), 'LogLevel=ERROR', 'ControlMaster=no');
    const options = [tty ? '-tt' : '-T', ...buildHostArgs(client)];
    // A terminal merges stdout and stderr.
    const prelude = tty ? `echo ${outputMarker}; ` : printMarkerScript;
    const command = encodeRemoteCommand(wrapArgvWithWorkLock(lock, argv), prelude);
    return sh(filterLoginOutputScript, outputMarker, ...sshViaSocketArgv(socket), ...options, '--', command);
  };

/**
 * Returns an ssh argv prefix that uses the given control socket, or the user's ControlPath if the socket is
 * missing. Ownership is rechecked because a ProxyCommand outlives the directory that `controlSocketPath` verified.
 */
const sshViaSocketArgv = (socket: string): Argv => [
  'sh',
  '-c',
  'if [ -O "$0" ]; then set -- -S "$0" "$@"; fi; exec ssh "$@"',
  socket,
];

/** Returns the local command that runs `argv` on a host over the shared connection named by `login.shared`. */
export const sharedConnectionArgv = (login: SshLogin & { readonly shared: string }, argv: Argv): Argv =>
  createSocketWrapper(controlSocketPath(login.shared), login)(argv);

/** Quotes words for a ProxyCommand (ssh_config(5)), escaping % because ssh expands tokens such as %h. */
const quoteForProxy = (argv: readonly string[]) => quoteArgv(argv).replaceAll('%', '%%');

/** Returns a ProxyCommand prefix that reuses the host's shared connection if it is open. */
const buildProxyPrefix = (login: SshLogin) =>
  quoteForProxy([
    ...sshViaSocketArgv(controlSocketPath(getSharedConnectionName(login))),
    '-T',
    ...toSshOptions([...overrides, 'LogLevel=ERROR']),
    ...buildManualArgs(login),
  ]);

/**
 * Builds a ProxyCommand that reaches a guest by running a relay command on the host.
 * @param command - the relay command, which may contain %h and %p
 * @param filter - the path of a local copy of filter-login-output.sh
 */
export const buildExecProxyCommand = (login: SshLogin, command: string, filter: string) =>
  `${quoteForProxy(['sh', filter, outputMarker])} ${buildProxyPrefix(login)} ` +
  quoteShellWord(quoteArgv(['sh', '-c', printMarkerScript + command]));

/** Builds a ProxyCommand that reaches a guest through the host with `ssh -W`, without running a program there. */
export const buildJumpProxyCommand = (login: SshLogin) => `${buildProxyPrefix(login)} -W %h:%p`;

/**
 * Lends the terminal to ssh for a login: calls `logIn` and writes nothing to the terminal until it completes.
 * @param destination - the host to display to the user
 * @param logIn - performs the login; its argument indicates whether ssh may prompt
 */
export type SshPromptHandler = (destination: string, logIn: (mayPrompt: boolean) => Promise<void>) => Promise<void>;

/** How long a shared connection stays open after its last use, so that ssh rarely has to prompt again. */
const controlPersist = '15m';

/** Leaves users time to confirm the use of their SSH key in a dialog. */
const loginTimeoutMs = 180_000;

/** Waits for a process group leader. On abort, kills the whole group, including any ProxyCommand. */
async function waitOrKill<T>(child: Promise<T> & { readonly pid?: number }, signal?: AbortSignal): Promise<T> {
  const end = () => killProcessGroup(child.pid);
  signal?.addEventListener('abort', end);
  if (signal?.aborted) end();
  return child.finally(() => signal?.removeEventListener('abort', end));
}

/**
 * Logs in and leaves the master connection running in the background.
 * Output goes to a log file, so the terminal shows only prompts and the host's banner. ssh runs `true` so that it
 * exits even if another run has just opened the connection.
 * An interactive ssh runs in its own process group (`set -m`); otherwise a later Ctrl-C would also kill the
 * connection's ProxyCommand. The final `exit` stops the shell from exec'ing ssh.
 * @throws UnreachableError or HostKeyMismatchError
 */
async function logIn(login: SshLogin, host: string, socket: string, mayPrompt: boolean, deadline?: AbortSignal) {
  const log = `${socket}.${randomBytes(4).toString('hex')}.log`;
  const script = mayPrompt ? 'set -m; "$@" >> "$0"; exit' : 'exec "$@" >> "$0" 2>&1';
  const promptSettings = [`BatchMode=${mayPrompt ? 'no' : 'yes'}`, 'LogLevel=INFO'];
  const args = buildHostArgs(
    withSettings(login, ...promptSettings, 'ControlMaster=yes', `ControlPersist=${controlPersist}`),
  );
  const ssh = startProgram(['sh', '-c', script, log, 'ssh', '-T', '-E', log, '-S', socket, ...args, '--', 'true'], {
    stdio: ['ignore', 'ignore', 'inherit'],
    detached: !mayPrompt,
    timeout: mayPrompt ? 0 : loginTimeoutMs,
  });
  const { exitCode, signal, timedOut } = await waitOrKill(ssh, deadline);
  const message = timedOut
    ? `SSH login timed out after ${loginTimeoutMs / 1000} s`
    : await readFile(log, 'utf8').catch(String);
  await rm(log, { force: true });
  // Only ssh received the user's Ctrl-C, so re-raise it here.
  if (signal === 'SIGINT' || exitCode === 130) process.kill(process.pid, 'SIGINT');
  if (exitCode !== 0) throw createSshError(host, message, exitCode, quoteArgv(buildManualArgs(login)));
}

/**
 * Whether an open connection can still run commands. The socket may exist even if the host has stopped responding.
 */
async function isConnectionAlive(login: SshLogin, socket: string, deadline?: AbortSignal): Promise<boolean> {
  if (!existsSync(socket)) return false;
  // ProxyCommand=false stops ssh from opening a new connection if the shared one is gone. On failure, the caller
  // logs in again and reports that attempt's errors.
  const argv = createSocketWrapper(socket, withSettings(login, 'ProxyCommand=false'))(['true']);
  const ssh = startProgram(argv, { stdin: 'ignore', buffer: true });
  const { failed, stderr } = await waitOrKill(ssh, deadline ?? AbortSignal.timeout(1000 * hostTimeoutSeconds));
  // A refused session means that the host is alive, but another run is using all its sessions (MaxSessions).
  return !failed || stderr.includes('Session open refused by peer');
}

/**
 * Returns the user's own control socket (ControlPath in ssh_config(5)), or '' or `none` if it is not configured.
 * @throws UnreachableError if ssh rejects the user's configuration
 */
async function readUserControlPath(login: SshLogin, host: string): Promise<string> {
  const args = buildManualArgs(login);
  const { stdout, stderr, exitCode } = await startProgram(['ssh', '-G', ...args], { stdin: 'ignore', buffer: true });
  if (stderr.includes('bad configuration options')) throw createSshError(host, stderr, exitCode, quoteArgv(args));
  return /^controlpath (.+)$/m.exec(stdout)?.[1] ?? '';
}

/** Returns the name of a host's shared connection, which all labs on that host use. */
export const getSharedConnectionName = ({ destination, port }: SshLogin) =>
  hash('sha256', `${destination} ${port ?? ''}`).slice(0, 12);

/**
 * Returns a connection's control socket path, which needs no escaping for ssh.
 * @param name - may contain %C, which ssh expands to 40 characters
 * @throws LabError if other users can modify the directory
 */
export function controlSocketPath(name: string): string {
  // ssh first binds the socket under a name that is 17 characters longer.
  const nameBytes = name.replace('%C', 'C'.repeat(40)).length + 17;
  return join(createPrivateSocketDirectory(nameBytes), name);
}

/** @param ownedConnection - the name of a connection to close together with the channel */
const createChannel = (socket: string, login: SshLogin, ownedConnection?: string): HostChannel => ({
  wrap: createSocketWrapper(socket, login),
  mayStall: true,
  isLost: () => !existsSync(socket),
  close: async () => {
    if (ownedConnection !== undefined) await closeSshConnection(ownedConnection, 'exit');
  },
});

/**
 * Opens an SSH channel, reusing an earlier command's connection or the user's own if possible.
 * @param shared - the name of a connection shared between runs; if undefined, `close` disconnects
 * @param terminal - allows ssh to prompt; by default it never does
 * @throws UnreachableError or HostKeyMismatchError
 */
export async function openSshChannel(
  login: SshLogin,
  host: string,
  shared?: string,
  terminal: SshPromptHandler = (_, enter) => enter(false),
): Promise<HostChannel> {
  const name = shared ?? randomBytes(6).toString('hex');
  const ownSocket = controlSocketPath(name);
  const channel = (socket: string) => createChannel(socket, login, shared === undefined ? name : undefined);
  if (existsSync(ownSocket)) {
    if (await isConnectionAlive(login, ownSocket)) return channel(ownSocket);
    await closeSshConnection(name);
  }
  const userSocket = await readUserControlPath(login, host);
  if (await isConnectionAlive(login, userSocket)) return channel(userSocket);
  await terminal(login.destination, (mayPrompt) => logIn(login, host, ownSocket, mayPrompt)).catch(
    async (error: unknown) => {
      await closeSshConnection(name); // A connection that cannot run commands is useless.
      throw error;
    },
  );
  return channel(ownSocket);
}

/**
 * Like `openSshChannel`, for a quick read from a host that may be unresponsive. Reuses the shared or the user's
 * connection if one is open. Otherwise logs in without prompting, and disconnects when the channel closes.
 * @param deadline - aborts the attempt and kills its processes, e.g. `AbortSignal.timeout(3000)`. It does not abort
 *   later reads; use `HostPool.close` for that
 * @throws UnreachableError if the login fails or the deadline passes
 * @throws HostKeyMismatchError
 */
export async function openSshWithDeadline(login: SshLogin, host: string, deadline: AbortSignal): Promise<HostChannel> {
  for (const socket of [controlSocketPath(getSharedConnectionName(login)), await readUserControlPath(login, host)])
    if (await isConnectionAlive(login, socket, deadline)) return createChannel(socket, login);
  const name = randomBytes(6).toString('hex');
  try {
    deadline.throwIfAborted();
    await logIn(login, host, controlSocketPath(name), false, deadline);
  } catch (error) {
    await closeSshConnection(name);
    throw deadline.aborted ? new UnreachableError(host, 'connection timed out') : error;
  }
  return createChannel(controlSocketPath(name), login, name);
}

/**
 * Closes a master connection.
 * @param how - `stop` lets running commands finish, as they may belong to another lab; `exit` cuts them off
 * @returns whether the connection was open
 */
export async function closeSshConnection(name: string, how: 'stop' | 'exit' = 'stop'): Promise<boolean> {
  const socket = controlSocketPath(name);
  if (!existsSync(socket)) return false;
  // ssh requires a hostname here but ignores it. It fails if the connection is already closed.
  const { exitCode } = await startProgram(['ssh', '-S', socket, '-O', how, 'unused'], { stdio: 'ignore' });
  // On success, ssh removes the socket itself, and another run may already have created a new one.
  if (exitCode !== 0 || how === 'exit') await rm(socket, { force: true });
  return exitCode === 0;
}

/** Closes a connection unless another process is using it and would have to prompt for the password again. */
export async function closeSshConnectionIfUnused(name: string): Promise<void> {
  const socket = controlSocketPath(name);
  // Linux lists the socket once, plus once per client (proc(5)). ssh bound it under a suffixed name.
  const isUnused = async () => (await readFile('/proc/net/unix', 'utf8')).split(` ${socket}.`).length <= 2;
  // This run's own commands may need a moment to exit.
  if (await poll(isUnused, { timeoutMs: 1000, intervalMs: 100 })) await closeSshConnection(name);
}

/** Creates a channel to a guest by running ssh on the host, where the guest keys are stored. */
export function createGuestChannel(host: HostChannel, login: SshLogin): HostChannel {
  return {
    wrap: (argv, tty, lock) =>
      host.wrap(['ssh', tty ? '-tt' : '-T', ...buildGuestArgs(login), '--', encodeRemoteCommand(argv)], tty, lock),
    isGuest: true,
    isLost: () => host.isLost(),
    sharesShells: host.sharesShells,
    close: async () => {},
  };
}
