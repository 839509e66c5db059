import { answeringGuests } from '../checks/addresses.ts';
import { type Finding, hintOf } from '../checks/check.ts';
import { diagnose, examine } from '../doctor/examine.ts';
import { readersFor, withRetries } from '../engine/readers.ts';
import { NotYet, Unreachable } from '../model/errors.ts';
import type { Evidence, Readers, Node } from '../model/step.ts';
import { onHost } from '../lab/lab.ts';
import { driversFor } from '../drivers/index.ts';
import type { Context } from './context.ts';

/** Runs all checks. lab does not contact silent guests, because each ssh would wait for a minute. */
export function findingsOf({ lab, hosts }: Pick<Context, 'lab' | 'hosts'>): Promise<readonly Finding[]> {
  // This step is incomplete, because the readers need only its host.
  const node = { id: 'doctor', on: lab.firstHost.name } as Node;
  const readers: Readers = readersFor(node, {
    hosts,
    answers: new Map(),
    // Called before each read. Hosts always pass.
    async gate(name) {
      const guest = lab.guests.find((one) => one.name === name);
      if (!guest) return;
      if (!(await driversFor(lab).hypervisor.isRunning(readers, guest))) throw new NotYet(name, `${name} does not run`);
      if (!(await answeringGuests(readers.host, lab)).has(guest.address))
        throw new Unreachable(name, `${guest.address} does not answer`);
    },
  });
  return examine(onHost(lab), readers, (name) => withRetries(hosts.host(name)));
}

/**
 * Adds the cause and its cure to the result of a failed fencing test, as lab doctor would find them. A cause from the layer `path` is left
 * out, because that check only repeats the test.
 */
export async function withCause(context: Pick<Context, 'lab' | 'hosts'>, evidence: Evidence): Promise<Evidence> {
  const { cause, layer } = diagnose(await findingsOf(context));
  if (!cause || layer === undefined || layer === 'path') return evidence;
  return {
    ...evidence,
    layer,
    says: `${cause.says} (${cause.name}); the test said: ${evidence.says}`,
    hint: hintOf(cause.cure) + (cause.cure.change ? '\nor let lab do it: lab doctor --fix' : ''),
  };
}
