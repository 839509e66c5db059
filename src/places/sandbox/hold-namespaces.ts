import { once } from 'node:events';
import { hasExited, startProgram, unrefChildProcess } from '../../hosts/programs.ts';
import type { NetworkAccess } from '../../labs/place.ts';
import { LabError } from '../../model/errors.ts';
import type { Argv } from '../../model/host.ts';

/**
 * Sets up a network and a mount namespace once, and keeps a process in them, which later programs join with a single
 * nsenter(1). The process exits at the latest when lab does.
 * @param wrapStandalone - wraps a command so that it sets up the namespaces for itself
 * @param what - names the access in errors
 * @param hasUserNamespace - whether the namespaces belong to a user namespace, which must be joined too
 * @throws LabError if the setup fails
 */
export async function holdNamespaces(
  wrapStandalone: NetworkAccess['wrapStandalone'],
  { what, hasUserNamespace }: { readonly what: string; readonly hasUserNamespace: boolean },
) {
  const child = startProgram(await wrapStandalone(['sh', '-c', 'echo ready; exec cat']));
  let errors = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => (errors += text));
  const describeFailure = () => errors.trim().replaceAll('\n', '; ') || 'the connection was closed';
  const isOpen = await Promise.race([once(child.stdout, 'data').then(() => true), child.then(() => false)]);
  if (!isOpen) throw new LabError(`cannot open a ${what} to the lab's network: ${describeFailure()}`);
  unrefChildProcess(child);
  const namespaces = [...(hasUserNamespace ? ['--user', '--preserve-credentials'] : []), '--net', '--mount', '--wd'];
  return {
    wrap(argv: readonly string[]): Argv {
      if (hasExited(child)) throw new LabError(`lost the ${what} to the lab's network: ${describeFailure()}`);
      return ['nsenter', '--target', String(child.pid), ...namespaces, ...argv];
    },
    wrapStandalone,
    close: () => child.stdin.end(),
  };
}
