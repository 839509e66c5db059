import { readFileSync } from 'node:fs';
import { appendFile, rename, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import * as z from 'zod';
import { getErrorMessage } from '../model/errors.ts';
import { createDirectory } from '../util/create-directory.ts';
import type { Evidence } from '../model/step.ts';
import { redactSecretsInData } from '../model/redact.ts';

const text = z.string();
const evidenceSchema = z.looseObject({ passed: z.boolean(), message: text, transcript: z.array(text) });

const newEntrySchema = z.discriminatedUnion('is', [
  z.object({ is: z.literal('run'), command: text }),
  z.object({ is: z.enum(['started', 'done']), id: text }),
  z.object({ is: z.literal('ended'), isIncomplete: z.boolean().optional() }),
  z.object({
    is: z.literal('evidence'),
    id: text,
    basis: text,
    evidence: evidenceSchema as unknown as z.ZodType<Evidence>,
  }),
]);

/** One JSON line in the journal. Entries never contain secrets. The journal adds the `at` timestamp. */
const entrySchema = newEntrySchema.and(z.object({ at: text }));
type Entry = z.infer<typeof entrySchema>;

/** A run that is still in progress or was interrupted. */
export interface UnfinishedRun {
  readonly command: string;
  /** When the run started. */
  readonly at: string;
  /** The steps that were started but not finished. */
  readonly ids: readonly string[];
}

/**
 * Records where the last run stopped and which verifications passed. Losing the journal only causes verifications
 * to be rerun, so if the file is unusable (on a full disk, say), the run warns and continues without it.
 */
export class Journal {
  readonly path: string;
  readonly #warn: (message: string) => void;
  #entries: readonly Entry[] | undefined;
  #hasBegun = false;
  #isDisabled = false;

  /** @param warn - called at most once */
  constructor(path: string, warn: (message: string) => void = (message) => process.emitWarning(message)) {
    this.path = path;
    this.#warn = warn;
  }

  /** Reads all entries, skipping lines truncated by a crash. */
  #read(): readonly Entry[] {
    try {
      return (this.#entries ??= readFileSync(this.path, 'utf8').split('\n').flatMap(parseEntry));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') this.#disable(error);
      return [];
    }
  }

  #disable(error: unknown): void {
    if (!this.#isDisabled)
      this.#warn(`cannot access the journal ${this.path} (${getErrorMessage(error)}); continuing without it`);
    this.#isDisabled = true;
  }

  /** Deletes the journal if a write fails, since it could show a pass for a verification that has since failed. */
  async #write(write: () => Promise<void>): Promise<void> {
    if (this.#isDisabled) return;
    try {
      await write();
    } catch (error) {
      this.#disable(error);
      // The cause has been reported. If removal fails, the next `begin` will fail too and ignore the old entries.
      await Promise.allSettled([this.path, `${this.path}.new`].map((path) => rm(path, { force: true })));
    }
  }

  /**
   * Starts a run, discarding all entries but each verification's latest evidence. The caller must hold the lock.
   */
  async begin(command: string): Promise<void> {
    this.#entries = undefined; // Other runs may have added entries.
    const latestEvidence = new Map(
      this.#read().flatMap((entry) => (entry.is === 'evidence' ? [[entry.id, entry] as const] : [])),
    );
    const newPath = `${this.path}.new`;
    await this.#write(async () => {
      createDirectory(dirname(this.path), 0o700);
      await rm(newPath, { force: true });
      await writeFile(newPath, [...latestEvidence.values()].map(serializeEntry).join(''), {
        flag: 'wx',
        mode: 0o600,
        flush: true,
      });
      await rename(newPath, this.path);
    });
    this.#entries = this.#isDisabled ? [] : [...latestEvidence.values()];
    this.#hasBegun = true;
    await this.add({ is: 'run', command });
  }

  /** Appends an entry and flushes it to disk. */
  async add(newEntry: z.infer<typeof newEntrySchema>): Promise<void> {
    const added = { ...newEntry, at: new Date().toISOString() };
    this.#entries = [...this.#read(), added];
    await this.#write(() => appendFile(this.path, serializeEntry(added), { mode: 0o600, flush: true }));
  }

  /**
   * Returns a verification's latest evidence, or undefined if its inputs have changed since.
   * @param basis - the current digest of those inputs (`Verification.basis`)
   */
  async evidence(id: string, basis: string): Promise<Evidence | undefined> {
    const lastEvidence = this.#read().findLast((entry) => entry.is === 'evidence' && entry.id === id);
    return lastEvidence?.is === 'evidence' && lastEvidence.basis === basis ? lastEvidence.evidence : undefined;
  }

  /** Returns the last run if it has not finished and was not started by this process. */
  async findUnfinishedRun(): Promise<UnfinishedRun | undefined> {
    return this.#read().at(-1)?.is === 'ended' ? undefined : this.findLastRun();
  }

  /**
   * Whether the last run was `command` and failed or was interrupted. lab then suggests rerunning that command, which
   * must not reject its own partial result, such as a snapshot that already exists.
   * @param command - without the lab selection options
   */
  isResuming(command: string): boolean {
    const last = this.#read().at(-1);
    if (last?.is === 'ended' && !last.isIncomplete) return false;
    return this.findLastRun()?.command.split(' --')[0] === command;
  }

  /** Returns the last run, unless this process has started one. */
  findLastRun(): UnfinishedRun | undefined {
    const entries = this.#read();
    const lastRun = entries.findLast((entry) => entry.is === 'run');
    if (!lastRun || this.#hasBegun) return undefined;
    const unfinishedIds = new Set<string>();
    for (const entry of entries.slice(entries.indexOf(lastRun))) {
      if (entry.is === 'started') unfinishedIds.add(entry.id);
      if (entry.is === 'done') unfinishedIds.delete(entry.id);
    }
    return { command: lastRun.command, at: lastRun.at, ids: [...unfinishedIds] };
  }
}

const serializeEntry = (entry: Entry) => `${JSON.stringify(redactSecretsInData(entry))}\n`;

function parseEntry(line: string): readonly Entry[] {
  try {
    const { data } = entrySchema.safeParse(JSON.parse(line));
    return data ? [data] : [];
  } catch {
    return []; // The line was truncated by a crash.
  }
}
