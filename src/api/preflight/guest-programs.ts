import { join, relative } from 'node:path';
import type { Lab } from '../../config/lab.ts';
import { isPathWithin } from '../../config/mounts.ts';
import { assertUnixText } from '../../util/user-program.ts';
import type { LocalDirectory, LocalFile } from '../../config/guest-content.ts';

/** Where Pacemaker looks for resource agents. */
const agentDirectory = '/usr/lib/ocf/resource.d';

/** Returns the local paths of any resource agents among the files installed at `to`. */
function listAgentPaths({ from, to, mode }: { from: LocalFile | LocalDirectory; to: string; mode?: number }) {
  if (!isPathWithin(to, agentDirectory) && !isPathWithin(agentDirectory, to)) return [];
  const files = 'entries' in from ? from.entries() : [{ kind: 'file', name: '.', path: from.path, mode: from.mode() }];
  return files
    .filter(
      (entry) =>
        entry.kind === 'file' && (mode ?? entry.mode) & 0o100 && isPathWithin(join(to, entry.name), agentDirectory),
    )
    .map(({ path }) => path);
}

/**
 * Checks the first bytes of every user-supplied program that will run in a guest.
 * @throws InvalidInputError if one of them would fail to start
 */
export function assertGuestProgramsRunnable({ guests, mounts, resources }: Lab): void {
  // Its commands may be in any encoding and have any line endings, so the file only has to be text.
  resources?.text();
  const files = [...new Set(guests.flatMap(({ setup }) => setup?.files ?? []))];
  const programs = files.flatMap(({ from, isProgram }) =>
    isProgram && 'mode' in from && from.size() ? from.path : [],
  );
  for (const path of new Set([...programs, ...[...files, ...mounts].flatMap(listAgentPaths)]))
    assertUnixText(path, relative('', path));
}
