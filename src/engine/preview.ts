import type { Hosts } from '../model/host.ts';
import { sh } from '../model/sh.ts';
import type { Node, RunIsolated } from '../model/step.ts';
import isolated from './isolated.sh';
import type { Assessed } from './plan.ts';
import { readersFor } from './readers.ts';

const namespaces = ['--mount', '--net', '--ipc', '--uts', '--pid', '--fork', '--kill-child'];

/** In milliseconds. */
const timeoutMs = 600_000;

/** Adds the `preview` of a step to the changes that its check has found. Returns an error instead of throwing it. */
export async function withPreview(node: Node, judged: Assessed, hosts: Pick<Hosts, 'host'>): Promise<Assessed> {
  if (judged.is !== 'change' || !('missing' in node) || !node.preview) return judged;
  const run: RunIsolated = (argv, input) =>
    hosts.host(node.on).run(['unshare', ...namespaces, ...sh(isolated, ...argv)], { input, timeoutMs });
  try {
    const further = await node.preview(readersFor(node, { hosts, gate: () => Promise.resolve() }), run);
    return { is: 'change', changes: [...judged.changes, ...further] };
  } catch (error) {
    return { is: 'failed', error, changes: [] };
  }
}
