import * as z from 'zod';
import { getGuestByName } from './config/lab.ts';
import { withLabContext } from './labs/open.ts';
import {
  type NoticeEvent,
  type Question,
  type ResourceFailedEvent,
  type Session,
  type SessionEvent,
  getSelectionOptions,
} from './labs/session.ts';
import type { DoctorReport } from './api/diagnosis/run-checks.ts';
import { hypervisorDrivers } from './drivers/index.ts';
import type { LabSelectionOptions } from './labs/find-lab.ts';
import { loadLabConfig } from './labs/lab-file.ts';
import { invalidInput } from './model/errors.ts';
import type { EngineEvent, StepEvent } from './model/event.ts';
import type { Snapshot } from './model/snapshots.ts';
import { toStepRecord, type StepRecord } from './formats/change-output.ts';
import { destroyLab } from './api/destroy.ts';
import { runDoctor } from './api/doctor.ts';
import { stopLab } from './api/down.ts';
import { endFaults } from './experiment/faults/end.ts';
import { injectFault, type InjectedFault, type FaultOptions } from './experiment/faults/inject.ts';
import { appendToCallLog } from './experiment/programs/call-log.ts';
import { runNoOpFenceTest } from './api/fence-test.ts';
import { type Forward, forwardPort } from './api/forward.ts';
import { createGuestShell, type GuestShell, type CallListener } from './api/guest-shell.ts';
import { moveGuest } from './api/move.ts';
import { deleteSnapshot, listSnapshots, restoreSnapshot, saveSnapshot } from './api/snapshot.ts';
import { readLabStatus, type Status } from './api/status.ts';
import { provisionLab, type ProvisionOptions } from './api/up.ts';
import { awaitClusterCondition, type WaitCondition, toWaitArgs } from './api/wait.ts';
import { redactSecretsInData } from './model/redact.ts';
import { redactCall, redactCalls } from './redact-calls.ts';
import type { LabContext } from './labs/context.ts';
import { places } from './places/index.ts';
import { type Formatted, formatHints } from './model/hint.ts';

/**
 * An event emitted while a call is in progress. A run emits `outline`, then `started`, `progress` and `step` for
 * each step, and finally `summary`. The `step` and `summary` events match the output of `lab up --json`.
 * Secrets are redacted.
 */
export type LabEvent = Formatted<ReportedEvent>;

type ReportedEvent = Exclude<EngineEvent, StepEvent> | StepRecord | NoticeEvent | ResourceFailedEvent;

/** Options for `openLab`. */
export interface LabOptions extends LabSelectionOptions {
  /** Called with each event. Must not throw. */
  readonly onEvent?: (event: LabEvent) => void;
  /**
   * Handles approval prompts. Returning false makes the call throw `DeclinedError`.
   * If omitted, `destroy` and `snapshots.restore` proceed, since calling them implies approval, but `up` throws
   * `InvalidInputError` when it needs approval.
   */
  readonly ask?: (question: Formatted<Question>) => boolean | Promise<boolean>;
  /**
   * Cancels the work in progress: running steps finish and waits stop. All calls then throw `InterruptedError`, and
   * guest `$` commands fail. A later `up` resumes the work.
   */
  readonly signal?: AbortSignal;
}

/** A handle for running commands on a guest. */
export interface GuestHandle {
  readonly name: string;
  readonly $: GuestShell;
}

/**
 * A handle to a lab. Every call rereads lab.yaml and the hosts, and closes its connections when it finishes, so
 * only a `forward` needs to be closed.
 *
 * All expected errors extend `LabError`, which carries the CLI's `exitCode` and often a `hint`:
 * - `InvalidInputError`: lab.yaml or an argument is invalid. Nothing was changed.
 * - `RunFailedError`: a step failed.
 * - `LockHeldError`: another run holds the lab's lock, which is taken by `up`, `down`, `destroy`, `move`,
 *   `fenceTest` and snapshot operations. Faults are refused too while a check or test holds it.
 * - `DeclinedError`, `InterruptedError`: see `LabOptions`.
 */
export interface LabHandle {
  /**
   * Creates the lab, or whichever parts of it are missing. Also clears all faults and brings back fenced guests.
   * @returns the result of every step
   */
  readonly up: (
    options?: Pick<ProvisionOptions, 'yes' | 'only' | 'without'>,
  ) => Promise<readonly Formatted<StepRecord>[]>;
  /** Returns the steps that `up` would run, with their commands and diffs, in cookbook order. Changes nothing. */
  readonly plan: (options?: Pick<ProvisionOptions, 'only' | 'without'>) => Promise<readonly Formatted<StepRecord>[]>;
  /** Stops the cluster, then the guests. Disks are kept. */
  readonly down: () => Promise<void>;
  /** Deletes everything that was created for this lab. */
  readonly destroy: () => Promise<void>;
  /** Returns the state of the hosts, guests and cluster, as printed by `lab status --json`. */
  readonly status: () => Promise<Formatted<Status>>;
  /**
   * Checks fencing layer by layer and reports the verdict in `diagnosis.healthy`.
   * With `fix`, repairs the cause if possible and checks again.
   */
  readonly doctor: (options?: { readonly fix?: boolean }) => Promise<Formatted<DoctorReport>>;
  /**
   * Sends a no-op request from each guest to the fence daemon. No guest is fenced.
   * @throws RunFailedError if fencing does not work
   */
  readonly fenceTest: () => Promise<void>;
  /**
   * Injects a fault and returns immediately. See docs/reference/faults.md for the available faults.
   * @throws LabError if the fault could not be injected
   * @example
   * await lab.fault('cut', 'molly', 'frederick', { oneWay: true, forMs: 90_000 });
   */
  readonly fault: (
    name: string,
    ...args: readonly string[] | readonly [...string[], FaultOptions]
  ) => Promise<InjectedFault>;
  /** Clears all faults, waits for any guest that this powers on to boot, and returns the faults' descriptions. */
  readonly endFaults: () => Promise<readonly string[]>;
  /**
   * Waits for a resource to run or for a guest to be fenced. By default, waits for the cluster to become healthy,
   * with all nodes online and no failed resources.
   * @returns the guests on which the resource is running or promoted; empty if no resource was given
   * @throws LabError on timeout, with a message describing the unmet condition
   */
  readonly waitFor: (condition?: WaitCondition) => Promise<readonly string[]>;
  /** Live-migrates a guest to another of the lab's hosts. */
  readonly move: (guest: string, host: string) => Promise<void>;
  /**
   * Forwards a TCP port on 127.0.0.1 into the lab via the host. Keeps the process alive until you call `close`.
   * @param port - the local port, or 0 for any free port
   * @param target - the destination, such as `192.168.77.100:80` or `molly:80`
   */
  readonly forward: (port: number, target: string) => Promise<Forward>;
  /**
   * Manages point-in-time snapshots of all guests' memory and disks.
   * A name consists of a letter followed by up to 39 letters, digits, `_`, `.` or `-`.
   */
  readonly snapshots: {
    /** Lists the snapshots, oldest first. */
    readonly list: () => Promise<readonly Snapshot[]>;
    readonly save: (name: string) => Promise<void>;
    /** Restores a snapshot, discarding all changes made since it was saved. */
    readonly restore: (name: string) => Promise<void>;
    readonly delete: (name: string) => Promise<void>;
  };
  /**
   * Returns a handle to the named guest.
   * @throws InvalidInputError if lab.yaml has no such guest
   */
  readonly guest: (name: string) => GuestHandle;
}

/**
 * Opens a lab, reading only lab.yaml. The library never prints anything or exits the process.
 * @throws InvalidInputError if lab.yaml or an option is invalid
 * @example
 * const lab = await openLab({ file: 'lab.yaml' });
 * await lab.up();
 * await lab.fault('power', 'molly');
 * await lab.waitFor({ resource: 'web', notOn: 'molly' });
 * const { stdout } = await lab.guest('frederick').$`crm_mon -1`;
 * await lab.destroy();
 */
export const openLab: (options?: LabOptions) => Promise<LabHandle> = redactCall(async (options: LabOptions = {}) => {
  const logCall: CallListener = (text) => {
    appendToCallLog(options.env ?? process.env, text);
    return () => undefined;
  };
  return createLabHandle(createLibrarySession(options), logCall);
});

// JavaScript callers have no type checking, and ignoring a misspelt option could mean waiting for the wrong thing.
const names = z.array(z.string());
const schemas = {
  openLab: z.strictObject({
    file: z.string(),
    name: z.string(),
    host: z.string(),
    hypervisor: z.enum(Object.keys(hypervisorDrivers)),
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

/**
 * Validates a call's options and returns them unchanged.
 * @throws InvalidInputError
 */
function checkOptions<T>(call: keyof typeof schemas, options: T): T {
  const [issue] = (schemas[call] as z.ZodObject).partial().safeParse(options).error?.issues ?? [];
  if (!issue) return options;
  const hint = `valid options: ${Object.keys(schemas[call].shape).join(', ')}`;
  throw invalidInput([call, ...issue.path].map(String).join(': '), issue.message, hint);
}

/**
 * Creates a session from a library caller's options.
 * @throws InvalidInputError if lab.yaml or an option is invalid
 */
export function createLibrarySession(options: LabOptions): Session {
  const { onEvent, ask, ...others } = checkOptions('openLab', options);
  const forwardEvent = (event: SessionEvent) => {
    const labEvent = toLabEvent(event);
    if (labEvent) onEvent?.(toPublicData(labEvent, session));
  };
  // The CLI reads the same variables, and `lab test` sets them for its tests.
  const variables = Object.entries(others.env ?? process.env).filter(([, value]) => value !== '');
  const { LAB_FILE, LAB_NAME, LAB_HOST, LAB_HYPERVISOR } = Object.fromEntries(variables);
  const { file = others.name === undefined ? LAB_FILE : undefined } = others;
  const { name = LAB_NAME, host = LAB_HOST, hypervisor = LAB_HYPERVISOR } = others;
  // A CI job uses LAB_NAME to name a lab of its own, which may not exist yet.
  const isNameFromEnv = others.name === undefined;
  const selection = { file, name, isNameFromEnv, mayBeNew: isNameFromEnv, host, hypervisor };
  const session: Session = {
    ...others,
    ...selection,
    places,
    onEvent: onEvent && forwardEvent,
    ask: ask && ((question: Question) => ask(toPublicData(question, session))),
  };
  loadLabConfig(session);
  return session;
}

const toPublicData = <T>(data: T, session: Session) =>
  redactSecretsInData(formatHints(data, { selection: getSelectionOptions(session) }));

/** Converts a session event to a public event. Returns undefined for CLI-only events. */
function toLabEvent(event: SessionEvent): ReportedEvent | undefined {
  switch (event.event) {
    case 'step':
      return toStepRecord(event);
    case 'unasked':
      return { event: 'notice', message: event.question.details.join('\n') };
    case 'run-began':
    case 'run-ended':
      return undefined;
    default:
      return event;
  }
}

/**
 * Binds the library's functions to a session.
 * @param onCall - receives the CLI equivalent of each call that changes or waits for something
 */
export function createLabHandle(session: Session, onCall?: CallListener): LabHandle {
  async function trackCall<T>(words: readonly string[], work: () => Promise<T>): Promise<T> {
    const onEnd = onCall?.(['lab', ...words].join(' '));
    try {
      return await work();
    } finally {
      onEnd?.();
    }
  }
  const trackWithContext = <T>(words: readonly string[], work: (context: LabContext) => Promise<T>) =>
    trackCall(words, () => withLabContext(session, work));
  const selection = getSelectionOptions(session);
  const format = <T>(data: T) => formatHints(data, { selection });
  const runUp = async (options: ProvisionOptions, dryRun: boolean) =>
    format((await provisionLab(session, { ...checkOptions('up', options), dryRun })).steps.map(toStepRecord));
  const yes = session.ask === undefined;
  return redactCalls<LabHandle>(
    {
      up: (options = {}) => trackCall(['up'], () => runUp(options, false)),
      plan: (options = {}) => runUp(options, true),
      down: () => trackCall(['down'], () => stopLab(session)).then(() => undefined),
      destroy: () => trackCall(['destroy'], () => destroyLab(session, { yes })),
      status: async () => format((await readLabStatus(session)).status),
      doctor: async ({ fix } = {}) => omitChanges(format(await runDoctor(session, fix))),
      fenceTest: () => trackCall(['fence-test'], () => runNoOpFenceTest(session)),
      fault(name, ...args) {
        const last = args.at(-1);
        const options: FaultOptions = typeof last === 'object' ? last : {};
        // Numeric arguments are accepted too: `fault('clock', 'molly', 60)`.
        const positional: readonly unknown[] = last === options ? args.slice(0, -1) : args;
        const words = positional.map(String);
        return trackWithContext(['fault', name, ...words], (context) =>
          injectFault(context, name, words, checkOptions('fault', options)),
        );
      },
      endFaults: () => trackWithContext(['fault end'], endFaults),
      waitFor: (condition = {}) =>
        trackCall(['wait', ...toWaitArgs(condition)], () =>
          awaitClusterCondition(session, checkOptions('waitFor', condition)),
        ),
      move: (guest, host) =>
        trackCall(['move', guest, host], () => moveGuest(session, guest, host)).then(() => undefined),
      forward: (port, target) => forwardPort(session, port, target),
      snapshots: {
        list: () => withLabContext(session, listSnapshots),
        save: (name) => trackWithContext(['snapshot save', name], (context) => saveSnapshot(context, name)),
        restore: (name) =>
          trackWithContext(['snapshot restore', name], (context) => restoreSnapshot(context, name, { yes })),
        delete: (name) => trackWithContext(['snapshot delete', name], (context) => deleteSnapshot(context, name)),
      },
      guest: (name) => ({
        name: getGuestByName(loadLabConfig(session), name).name,
        $: createGuestShell(session, name, onCall),
      }),
    },
    selection,
  );
}

/** Strips the fix changes from a doctor report, because they may contain secret files. */
const omitChanges = <T>(report: T): T =>
  JSON.parse(JSON.stringify(report, (key, value: unknown) => (key === 'change' ? undefined : value))) as T;
