import * as z from 'zod';
import { hypervisors } from '../drivers/index.ts';
import { guestNamed } from '../config/named.ts';
import { badInput } from '../model/errors.ts';
import { shownStep } from '../report/changes.ts';
import { destroyLab } from './destroy.ts';
import { doctor } from './doctor.ts';
import { bringDown } from './down.ts';
import { beginFault, endAllFaults, type FaultOptions } from './fault.ts';
import { fenceTest } from './fence-test.ts';
import { forwardPort } from './forward.ts';
import { guestShell, type OnCall } from './guest-shell.ts';
import { writtenLab } from '../labs/lab-file.ts';
import type { LabEvent, LabHandle, LabOptions } from './lab-handle.ts';
import { moveGuest } from './move.ts';
import type { Session, SessionEvent } from '../context/session.ts';
import { deleteSnapshot, listSnapshots, restoreSnapshot, saveSnapshot } from './snapshot.ts';
import { readStatus } from './status.ts';
import { bringUp, type UpChoices } from './up.ts';
import { waitFor, wantedAsWords } from './wait.ts';

/**
 * Opens a lab. It only reads lab.yaml. The library never prints and never exits.
 * @throws BadInput if lab.yaml or an option is wrong
 * @example
 * const lab = await openLab({ file: 'lab.yaml' });
 * await lab.up();
 * await lab.fault('power', 'molly');
 * await lab.waitFor({ resource: 'web', notOn: 'molly' });
 * const { stdout } = await lab.guest('frederick').$`crm_mon -1`;
 * await lab.destroy();
 */
export const openLab = (options: LabOptions = {}): Promise<LabHandle> =>
  new Promise((resolve) => resolve(handleOf(sessionOf(options))));

// JavaScript has no types. An option with a typing error must not be ignored, because lab would then wait for the wrong thing.
const names = z.array(z.string());
const schemas = {
  openLab: z.strictObject({
    file: z.string(),
    name: z.string(),
    host: z.string(),
    hypervisor: z.enum(Object.keys(hypervisors)),
    hosts: z.int().min(1).max(16),
    adopt: names,
    env: z.custom(),
    onEvent: z.function(),
    ask: z.function(),
    signal: z.instanceof(AbortSignal),
  }),
  up: z.strictObject({ yes: z.boolean(), only: names.nonempty(), without: names.nonempty() }),
  fault: z.looseObject({ forMs: z.number().positive() }),
  waitFor: z.strictObject({
    resource: z.string(),
    promoted: z.boolean(),
    notOn: z.string(),
    fenced: z.string(),
    withinMs: z.number().nonnegative(),
  }),
};

/** @returns the same options @throws BadInput */
function checked<T>(call: keyof typeof schemas, options: T): T {
  const [issue] = (schemas[call] as z.ZodObject).partial().safeParse(options).error?.issues ?? [];
  if (!issue) return options;
  const known = `its options are ${Object.keys(schemas[call].shape).join(', ')}`;
  throw badInput([call, ...issue.path].map(String).join(': '), issue.message, known);
}

/** The session for the options of a user of the library. @throws BadInput */
export function sessionOf(options: LabOptions): Session {
  const { onEvent, ...others } = checked('openLab', options);
  const passOn = (event: SessionEvent) => {
    const shown = asLabEvent(event);
    if (shown) onEvent?.(shown);
  };
  // The commands read the same variables. `lab test` sets them for its tests.
  const { LAB_FILE, LAB_NAME, LAB_HOST, LAB_HYPERVISOR } = others.env ?? process.env;
  const { file = LAB_FILE, name = LAB_NAME, host = LAB_HOST, hypervisor = LAB_HYPERVISOR } = others;
  const session = { ...others, file, name, host, hypervisor, onEvent: onEvent && passOn };
  writtenLab(session);
  return session;
}

/** Undefined for events that only the command line needs. */
function asLabEvent(event: SessionEvent): LabEvent | undefined {
  switch (event.event) {
    case 'step':
      return shownStep(event);
    case 'unasked':
      return { event: 'notice', says: event.question.details.join('\n') };
    case 'run-began':
    case 'run-ended':
    case 'examined':
      return undefined;
    default:
      return event;
  }
}

/** Binds the functions of the library to a session. @param onCall gets each call that changes or awaits something, as a command of lab */
export function handleOf(session: Session, onCall?: OnCall): LabHandle {
  async function called<T>(words: readonly string[], work: () => Promise<T>): Promise<T> {
    const onEnd = onCall?.(['lab', ...words].join(' '));
    try {
      return await work();
    } finally {
      onEnd?.();
    }
  }
  const runUp = async (choices: UpChoices, dryRun: boolean) =>
    (await bringUp(session, { ...checked('up', choices), dryRun })).steps.map(shownStep);
  const yes = session.ask === undefined;
  return {
    up: (choices = {}) => called(['up'], () => runUp(choices, false)),
    plan: (choices = {}) => runUp(choices, true),
    down: () => called(['down'], () => bringDown(session)),
    destroy: () => called(['destroy'], () => destroyLab(session, { yes })),
    status: async () => (await readStatus(session)).status,
    doctor: async ({ fix } = {}) => withoutChanges(await doctor(session, fix)),
    fenceTest: () => called(['fence-test'], () => fenceTest(session)),
    fault(name, ...args) {
      const last = args.at(-1);
      const options: FaultOptions = typeof last === 'object' ? last : {};
      // A number is a word too: `fault('clock', 'molly', 60)`.
      const words = (args.slice(0, last === options ? -1 : undefined) as readonly unknown[]).map(String);
      return called(['fault', name, ...words], () => beginFault(session, name, words, checked('fault', options)));
    },
    endFaults: () => called(['fault end'], () => endAllFaults(session)),
    waitFor: (wanted = {}) =>
      called(['wait', ...wantedAsWords(wanted)], () => waitFor(session, checked('waitFor', wanted))),
    move: (guest, host) => called(['move', guest, host], () => moveGuest(session, guest, host)).then(() => undefined),
    forward: (port, target) => forwardPort(session, port, target),
    snapshots: {
      list: () => listSnapshots(session),
      save: (name) => called(['snapshot save', name], () => saveSnapshot(session, name)),
      restore: (name) => called(['snapshot restore', name], () => restoreSnapshot(session, name, { yes })),
      delete: (name) => called(['snapshot delete', name], () => deleteSnapshot(session, name)),
    },
    guest: (name) => ({ name: guestNamed(writtenLab(session), name).name, $: guestShell(session, name, onCall) }),
  };
}

/** The change that cures a cause may contain a secret file. */
const withoutChanges = <T>(examination: T): T =>
  JSON.parse(JSON.stringify(examination, (key, value: unknown) => (key === 'change' ? undefined : value))) as T;
