import { hash } from 'node:crypto';
import { realpathSync } from 'node:fs';
import { basename } from 'node:path';
import { quoteShellWord } from '../../../model/quote.ts';
import type { SandboxMachine } from '../../../config/lab.ts';
import { decodeText } from '../../../model/change.ts';
import type { HostReader } from '../../../model/host.ts';
import { advise, verbatim, joinHints, type Hint } from '../../../model/hint.ts';

/*
 * Some machines disable unprivileged user namespaces. `lab up` needs one to run the sandbox, and `lab destroy`
 * needs one to delete its files.
 */

/** Since Ubuntu 23.10, only programs with an AppArmor profile have capabilities in a new user namespace. */
const ubuntuSysctl = 'kernel.apparmor_restrict_unprivileged_userns';

/** Sysctls that can disable user namespaces. */
const sysctls = [
  { name: ubuntuSysctl, forbids: '1', allows: '0' },
  // Older Debian releases.
  { name: 'kernel.unprivileged_userns_clone', forbids: '0', allows: '1' },
  { name: 'user.max_user_namespaces', forbids: '0', allows: '15000' },
] as const;

/** Since Ubuntu 25.04, this AppArmor profile strips capabilities from programs started by unshare(1). */
const unshareProfile = '/etc/apparmor.d/unshare-userns-restrict';

/** Returns the executable that AppArmor matches profiles against. With `node dist/lab.js`, this is Node. */
function getExecutablePath(): string {
  const script = process.argv[1] ?? '';
  return basename(script) === 'lab' ? realpathSync(script) : process.execPath;
}

/**
 * Creates an unconfined AppArmor profile that allows a program and its children to create user namespaces
 * (apparmor.d(5)). Ubuntu ships similar profiles for podman and mmdebstrap.
 * @returns the profile's path and the command that installs it
 */
export function createAppArmorProfile(program: string): { readonly path: string; readonly install: string } {
  const name = `cluster-lab-${hash('sha256', program).slice(0, 8)}`;
  const path = `/etc/apparmor.d/${name}`;
  // AppArmor treats the path as a glob.
  const pattern = program.replace(/[*?[\]{}^"\\]/g, '\\$&');
  const text = `abi <abi/4.0>, profile ${name} "${pattern}" flags=(unconfined) { userns, }`;
  return {
    path,
    install: `printf '%s\\n' ${quoteShellWord(text)} | sudo tee ${path} && sudo apparmor_parser -r ${path}`,
  };
}

/**
 * Looks for settings that may block user namespaces. Finding one is not conclusive without an actual failure,
 * because lab may already have an AppArmor profile.
 * @returns a multi-line hint with the narrowest fix first, or undefined if there is no such setting
 */
export async function readUserNamespaceHint(host: HostReader, machine: SandboxMachine): Promise<Hint | undefined> {
  const program = getExecutablePath();
  const profile = createAppArmorProfile(program);
  const [hasProfile, restrictsUnshare, ...values] = await Promise.all([
    host.stat(profile.path),
    host.stat(unshareProfile),
    ...sysctls.map(({ name }) => host.readFile(`/proc/sys/${name.replace('.', '/')}`)),
  ]);
  const blocking = sysctls.filter(({ forbids }, n) => decodeText(values[n])?.trim() === forbids);
  const commands = [
    ...blocking.map(({ name, allows }) => `sudo sysctl ${name}=${allows}`),
    ...(restrictsUnshare ? [`sudo apparmor_parser -R ${unshareProfile}`] : []),
  ];
  if (commands.length === 0) return undefined;
  const systemWideFix = [
    'allow user namespaces system-wide until the next reboot',
    advise('  run: ', verbatim(commands.join(' && '))),
  ];
  // On a remote machine, commands are started by sshd, so a profile for lab would not apply.
  const profileHelps = commands.length === 1 && blocking[0]?.name === ubuntuSysctl && !machine.login && !hasProfile;
  const profileFix = [
    `permanently allow user namespaces for ${program} only`,
    advise('  run: ', verbatim(profile.install)),
  ];
  const fixes = [...(profileHelps ? [profileFix] : []), systemWideFix];
  return joinHints(
    fixes.map((lines) => joinHints(lines, '\n')),
    '\nor ',
  );
}
