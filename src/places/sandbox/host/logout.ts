import type { SandboxMachine } from '../../../config/lab.ts';
import { type HostReader, formatHostName } from '../../../model/host.ts';
import { advise, verbatim, type Hint, indentHint } from '../../../model/hint.ts';

const readUsername = async (host: HostReader) => (await host.read(['id', '-un'])).stdout.trim();

/**
 * Builds the hint for keeping a sandbox running after logout. Without polkit(8), only root can enable lingering.
 */
export async function buildEnableLingerHint(host: HostReader, { login }: SandboxMachine): Promise<Hint> {
  const command = `loginctl enable-linger ${await readUsername(host)}`;
  return advise(
    `to prevent this, run${login ? ' on the server' : ''}: `,
    verbatim(command),
    '\nif permission is denied, run: ',
    verbatim(`sudo ${command}`),
  );
}

/**
 * Builds a warning and hint about how logging out affects the sandbox without lingering (keep-session-open.sh).
 * @param host - the machine that runs the sandbox
 * @returns undefined if no warning is needed
 */
export async function buildLogoutWarning(host: HostReader, machine: SandboxMachine): Promise<Hint | undefined> {
  if (machine.isRoot || !(await host.stat('/run/systemd/system'))) return undefined;
  const user = await readUsername(host);
  // Without a session name, loginctl(1) shows logind's settings.
  const [lingers, { stdout }] = await Promise.all([
    host.stat(`/var/lib/systemd/linger/${user}`),
    host.read(['loginctl', 'show-session']),
  ]);
  if (lingers) return undefined;
  const where = formatHostName(host.name);
  const closes = machine.login ? ' (15 minutes after the last lab command)' : '';
  const isKilled = isUserKilledAtLogout(stdout, user);
  // Keeping a session open on the user's own machine is harmless.
  if (!isKilled && !machine.login) return undefined;
  const warning = isKilled
    ? `the lab will stop when your last login session on ${where} closes${closes}`
    : `a login session for ${user} is being kept open on ${where}; closing that session will stop the lab`;
  return indentHint(advise(`${warning}\n`, await buildEnableLingerHint(host, machine)), 2);
}

/**
 * Returns whether logind kills a user's processes at logout (logind.conf(5)).
 * @param settings - `NAME=VALUE` lines
 */
export function isUserKilledAtLogout(settings: string, user: string): boolean {
  const getValues = (name: string) => new RegExp(`^${name}=(.+)$`, 'm').exec(settings)?.[1]?.split(' ');
  if (getValues('KillExcludeUsers')?.includes(user)) return false;
  return getValues('KillOnlyUsers')?.includes(user) ?? getValues('KillUserProcesses')?.[0] === 'yes';
}
