import { type Change, command, assignChangesToHost, wait } from '../../../../model/change.ts';
import { RefusedError } from '../../../../model/errors.ts';
import type { HostReaders } from '../../../../model/step.ts';
import { resourceCleanupCommand } from '../crm-mon.ts';
import { type RespondingNode, type FencedGuest, readFencedGuests, describeFencedGuest } from './fenced-guests.ts';
import { getResourceFileName } from '../resource-file/user-configuration.ts';
import type { ResourceFileContext } from '../resource-file/context.ts';
import { advise, labUp } from '../../../../model/hint.ts';

/* Handles guests that are fenced during `lab up` because one of the user's resources failed to stop. */

/** Creates a change that only updates the `ResourceFileContext`. */
const createBookkeepingChange = (message: string, update: () => void): Change => ({
  is: 'act',
  message,
  act: () => Promise.resolve().then(update),
});

/** Returns a change that adds the IDs, if there are any, to `ResourceFileContext.corrected`. */
export function planCorrectionRecord(file: ResourceFileContext, ids: readonly string[] = []): readonly Change[] {
  const message = 'if the old resource configuration causes a guest to be fenced, restart its cluster stack';
  return ids.length === 0 ? [] : [createBookkeepingChange(message, () => ids.forEach((id) => file.corrected.add(id)))];
}

/** Clears any failed stops that are still recorded, or the cluster would fence their guests as soon as it could. */
export function planCleanups(fenced: readonly FencedGuest[], { guest: on, state }: RespondingNode): readonly Change[] {
  const known = fenced.filter(({ resource, guest }) => state.failCounts.has(`${resource} on ${guest}`));
  return assignChangesToHost(on.name, [...new Set(known.map(({ resource }) => resource))].map(resourceCleanupCommand));
}

/** Returns changes that abort the run and report which resources caused fencing. */
export function planAbortAfterFencing(
  { lab }: ResourceFileContext,
  fenced: readonly FencedGuest[],
  { state }: RespondingNode,
): readonly Change[] {
  const reason = fenced.map(describeFencedGuest).join('; ');
  const hint = advise(`fix ${getResourceFileName(lab)} or the resource agent, then run: `, labUp);
  // Fail when applied rather than during planning, because earlier steps in the plan may still fix the resource.
  const act = () => Promise.reject(new RefusedError([reason, ...state.failed].join('; '), hint));
  return [{ is: 'act', message: `abort unless an earlier step has fixed this problem: ${reason}`, act }, wait(reason)];
}

/** Returns changes that either rejoin the guests fenced because of a resource or abort the run. */
export function planFencingRecovery(
  file: ResourceFileContext,
  fenced: readonly FencedGuest[],
  live: RespondingNode,
): readonly Change[] {
  const unrecoverable = fenced.filter(
    ({ guest, resource }) => !file.corrected.has(resource) || file.restarts.has(guest),
  );
  if (unrecoverable.length > 0) return planAbortAfterFencing(file, unrecoverable, live);
  const rebooted = fenced.filter(({ is }) => is === 'back');
  if (rebooted.length === 0) return [wait(fenced.map(describeFencedGuest).join('; '))];
  const starts = rebooted.flatMap((node) => {
    const message = `${describeFencedGuest(node)}; lab updated the resources and restarted Pacemaker on ${node.guest}`;
    return [
      command(['systemctl', 'start', 'pacemaker'], { on: node.guest }),
      createBookkeepingChange(`record that Pacemaker was restarted on ${node.guest}`, () =>
        file.restarts.set(node.guest, message),
      ),
    ];
  });
  return [...planCleanups(fenced, live), ...starts];
}

/** Reads which guests were fenced because of a resource (`fenced`) and describes any offline nodes (`problem`). */
export async function readNodeProblems(file: ResourceFileContext, readers: HostReaders, live: RespondingNode) {
  const { state } = live;
  const absent = file.lab.guests.map(({ name }) => name).filter((name) => !state.online.includes(name));
  if (absent.length === 0 && state.unclean.length === 0) return { fenced: [] };
  const offline = [...new Set([...absent, ...state.unclean])];
  return { fenced: await readFencedGuests(readers, file.lab, state), problem: `not online: ${offline.join(', ')}` };
}
