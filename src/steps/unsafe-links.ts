import { RefusedError } from '../model/errors.ts';
import type { HostReader } from '../model/host.ts';
import { sh, unsafePathExitCode } from '../model/sh.ts';
import { assertSucceeded } from '../util/run-or-throw.ts';
import checkLinksScript from './check-links.sh';
import { splitIntoArgBatches } from './trees/read-tree.ts';

/**
 * Checks that no unprivileged user of a guest decides where root's writes to these directories end up.
 * hosts/enter-directory.sh has the rule.
 * @throws RefusedError
 */
export async function assertNoUnsafeLinks(guest: HostReader, directories: readonly string[]): Promise<void> {
  for (const batch of splitIntoArgBatches(directories)) {
    const result = await guest.read(sh(checkLinksScript, ...batch));
    if (result.code === unsafePathExitCode)
      throw new RefusedError(
        `on ${guest.name}: ${result.stderr.trim().split('\n').at(-1) ?? ''}`,
        'remove the symlink or, if you trust it, put the path that it leads to in lab.yaml',
      );
    assertSucceeded(guest.name, result);
  }
}
