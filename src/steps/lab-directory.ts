import type { Lab, LabOnHost } from '../config/lab.ts';
import { getHostPaths } from '../config/paths.ts';
import { renderMarkerLine } from '../formats/ownership-marker.ts';
import { $ } from '../model/change.ts';
import { RefusedError } from '../model/errors.ts';
import type { Task } from '../model/step.ts';
import { ensureManagedFile } from './managed-file.ts';
import { task } from './task.ts';

/** Creates the lab's state directory on a host, readable only by root. */
export const ensureLabStateDirectory = (lab: Lab): Task =>
  task({ title: "Create the lab's state directory", purpose: 'directory' }, async ({ host }) => {
    const path = getHostPaths(lab).state;
    const stat = await host.stat(path);
    if (!stat) return [$`install -d -m 0700 ${path}`];
    if (stat.kind !== 'directory')
      throw new RefusedError(`${path} is a ${stat.kind}, not a directory`, 'move it out of the way');
    return stat.mode === 0o700 ? [] : [$`chmod 0700 ${path}`];
  });

/** Copies lab.yaml into the state directory. The plan hides the contents, because a comment may hold a password. */
export function ensureLabYamlCopied(lab: LabOnHost): Task {
  // Strip any byte order mark, which would otherwise end up after the ownership marker on the first line.
  const text = `${renderMarkerLine(lab.name)}\n${lab.source.replace(/^\uFEFF/, '').replace(/\n?$/, '\n')}`;
  const title = `Store a copy of lab.yaml on ${lab.host.name}`;
  const copyTask = ensureManagedFile(title, lab, { path: getHostPaths(lab).lab, mode: 0o600, text });
  return task({ ...copyTask, purpose: 'bookkeeping' }, async (readers) =>
    (await copyTask.plan(readers)).map((change) => (change.is === 'file' ? { ...change, secret: true } : change)),
  );
}
