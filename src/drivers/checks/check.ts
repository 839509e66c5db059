import { type Change, command } from '../../model/change.ts';
import { quoteArgv } from '../../model/quote.ts';
import { LabError } from '../../model/errors.ts';
import type { Argv, HostName, HostReader } from '../../model/host.ts';
import type { HostReaders } from '../../model/step.ts';
import type { Guest, Lab, LabOnHost } from '../../config/lab.ts';
import type { UnmetRequirement } from '../../steps/task.ts';
import { type Advice, type Hint, advise, labCommand, verbatim } from '../../model/hint.ts';

/** How to repair a problem. */
export interface Fix {
  readonly message: Hint;
  /** The command for the user to run on `where`, or on the local machine if `where` is unset. */
  readonly command: Hint;
  readonly where?: HostName;
  /** The change that `lab doctor --fix` applies on `where`. */
  readonly change?: Change;
  /** The name of another check that `--fix` waits for after applying the change. */
  readonly until?: string;
  /** The IDs of the chapters that `--fix` reruns if a single change is not enough. */
  readonly chapters?: readonly string[];
  /** Identifies the fix in place of `command`, if that differs from one check to the next. */
  readonly id?: string;
}

/** Something that is wrong with a lab, and its fix. `lab doctor` reports the first in causal order as the cause. */
export interface Problem {
  /**
   * A stable identifier that scripts may depend on, so never change it. All are listed in docs/reference/doctor.md.
   */
  readonly name: string;
  readonly message: string;
  readonly fix: Fix;
}

/** The result of one check. `lab doctor --json` prints it with these keys. */
export interface DoctorFinding {
  readonly layer: string;
  readonly state: 'ok' | 'broken' | 'unknown';
  /** The evidence. May contain key digests, but never keys. */
  readonly observed: string;
  /** The conclusion drawn from the evidence. */
  readonly proves?: string;
  /** The cause of the failure. Set only if the state is `broken`. */
  readonly cause?: Problem;
}

export type DoctorCheckResult = Omit<DoctorFinding, 'layer'>;

/** A read-only check of one layer that fencing depends on. */
export interface DoctorCheck {
  readonly layer: string;
  /** Set if the check may start a VM. It is then skipped when a stalled wait is diagnosed. */
  readonly isExpensive?: true;
  readonly run: (readers: HostReaders) => Promise<DoctorFinding>;
}

/** Runs `read` and returns its result, or the LabError that it throws. */
export async function catchLabError<T>(read: () => Promise<T>): Promise<T | LabError> {
  try {
    return await read();
  } catch (error) {
    if (error instanceof LabError) return error;
    throw error;
  }
}

/** Creates a check. If `read` fails, the result is `unknown`, so other checks still run on a broken lab. */
export const createDoctorCheck = (
  layer: string,
  lab: LabOnHost,
  read: (readers: HostReaders) => Promise<DoctorCheckResult>,
): DoctorCheck => ({
  layer,
  async run({ on }) {
    const result = await catchLabError(() => read({ on, host: on(lab.host.name) }));
    return { layer, ...(result instanceof LabError ? unknownResult(getFirstLine(result.message)) : result) };
  },
});

export const okResult = (observed: string, proves?: string): DoctorCheckResult => ({ state: 'ok', observed, proves });
export const brokenResult = (observed: string, cause: Problem): DoctorCheckResult => ({
  state: 'broken',
  observed,
  cause,
});
export const unknownResult = (observed: string): DoctorCheckResult => ({ state: 'unknown', observed });

export const getFirstLine = (text: string): string => text.trim().split('\n')[0] ?? '';

/**
 * Reads from all guests in parallel. `silent` lists the guests that did not respond, which the `addresses` check
 * reports.
 */
export async function readFromAllGuests<T>(lab: Lab, readers: HostReaders, read: (guest: HostReader) => Promise<T>) {
  const results = await Promise.all(
    lab.guests.map(async (guest) => ({ guest, answer: await catchLabError(() => read(readers.on(guest.name))) })),
  );
  return {
    answers: results.flatMap(({ guest, answer }) => (answer instanceof LabError ? [] : { guest, answer })),
    silent: results.flatMap(({ guest, answer }) => (answer instanceof LabError ? guest : [])),
  };
}

/** Returns the result for a check that found no problems: `ok`, or `unknown` if some guests did not respond. */
export const okResultIfAllResponded = (
  unresponsive: readonly Guest[],
  observed: string,
  proves?: string,
): DoctorCheckResult =>
  unresponsive.length > 0 ? unknownResult(`${joinNames(unresponsive)} did not respond`) : okResult(observed, proves);

export const joinNames = (guests: readonly { readonly name: string }[]): string =>
  guests.map(({ name }) => name).join(', ');

/** Creates a fix consisting of a single command, which `--fix` runs. */
export const createCommandFix = (message: Hint, where: HostName, argv: Argv): Fix => ({
  message,
  command: quoteArgv(argv),
  where,
  change: command(argv),
});

/**
 * Creates a fix that reruns chapters of `lab up`.
 * @param chapters - values of `chapterIds` (src/model/ids.ts)
 */
export function createRerunChaptersFix(message: Hint, ...chapters: readonly string[]): Fix {
  return { message, command: labCommand('up', ...chapters.flatMap((id) => ['--only', id])), chapters };
}

/** Formats a fix as a hint: `start it: host# systemctl start libvirtd`. */
export const formatFixHint = (fix: Fix): Advice => advise(fix.message, ': ', formatFixCommand(fix));

/** Converts a cause to the message and hint of an unmet requirement (steps/task.ts). */
export const causeToUnmetRequirement = (cause: Problem | undefined): UnmetRequirement | undefined =>
  cause && { message: cause.message, hint: formatFixHint(cause.fix) };

/** Formats a fix's command, prefixed with the host to run it on. */
export const formatFixCommand = ({ command, where }: Fix): Advice =>
  verbatim(where === undefined ? '' : `${where}# `, command);
