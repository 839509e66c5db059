import { statSync } from 'node:fs';
import { homedir, userInfo } from 'node:os';
import { join } from 'node:path/posix';

/* The `lab` subdirectories of the XDG Base Directory Specification. */

/**
 * Returns the current user's home directory. Under `sudo -E`, HOME still belongs to the invoking user, who could
 * not use files that root creates there, so root's home directory is returned instead.
 */
function getHomeDirectory(): string {
  const user = userInfo();
  const owner = statSync(homedir(), { throwIfNoEntry: false })?.uid ?? user.uid;
  return owner === user.uid ? homedir() : user.homedir;
}

export const resolveStateHome = (xdgValue: string | undefined, home = getHomeDirectory): string =>
  join(xdgValue || join(home(), '.local/state'), 'lab');

export const resolveCacheHome = (xdgValue: string | undefined, home = getHomeDirectory): string =>
  join(xdgValue || join(home(), '.cache'), 'lab');

/** Returns the directory that holds a lab's journal, SSH configuration and local sandbox. */
export const getLabStateDirectory = (lab: string, environment = process.env): string =>
  join(resolveStateHome(environment.XDG_STATE_HOME), lab);
