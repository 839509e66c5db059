import { readFileSync } from 'node:fs';
import { appendFile, rename, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import * as z from 'zod';
import { LabError, messageOf } from '../model/errors.ts';
import { makeDirectory } from '../model/make-directory.ts';
import type { Evidence } from '../model/step.ts';

const text = z.string();
const evidence = z.looseObject({ passed: z.boolean(), says: text, transcript: z.array(text) });

const newEntrySchema = z.discriminatedUnion('is', [
  z.object({ is: z.literal('run'), command: text }),
  z.object({ is: z.enum(['started', 'done']), id: text }),
  z.object({ is: z.literal('ended') }),
  z.object({ is: z.literal('evidence'), id: text, basis: text, evidence: evidence as unknown as z.ZodType<Evidence> }),
]);

/** One line of the journal, as JSON. It never contains a secret. The journal adds the time `at` itself. */
const entrySchema = newEntrySchema.and(z.object({ at: text }));
type Entry = z.infer<typeof entrySchema>;

/** A run that has not ended, or was interrupted. */
export interface Unfinished {
  readonly command: string;
  /** When the run began. */
  readonly at: string;
  /** The steps that the run has begun and not finished. */
  readonly ids: readonly string[];
}

/** Where the last run stopped, and which trials succeeded. If somebody deletes the journal, lab only repeats the trials. */
export class Journal {
  readonly path: string;
  #entries: readonly Entry[] | undefined;
  #hasBegun = false;

  constructor(path: string) {
    this.path = path;
  }

  /** Reads all entries. Skips lines that a crash cut short. @throws LabError */
  #read(): readonly Entry[] {
    try {
      return (this.#entries ??= readFileSync(this.path, 'utf8').split('\n').flatMap(parse));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
      throw unusable(this.path, error);
    }
  }

  /** Begins a run. Removes all old entries except the last evidence of each trial. The caller must hold the lock. @throws LabError */
  async begin(command: string): Promise<void> {
    this.#entries = undefined; // Other runs may have added entries.
    const evidences = new Map(this.#read().flatMap((one) => (one.is === 'evidence' ? [[one.id, one] as const] : [])));
    const newPath = `${this.path}.new`;
    try {
      makeDirectory(dirname(this.path), 0o700);
      await rm(newPath, { force: true });
      await writeFile(newPath, [...evidences.values()].map(asLine).join(''), { flag: 'wx', mode: 0o600, flush: true });
      await rename(newPath, this.path);
    } catch (error) {
      throw unusable(this.path, error);
    }
    this.#entries = [...evidences.values()];
    this.#hasBegun = true;
    await this.add({ is: 'run', command });
  }

  /** Adds an entry. Returns only after the entry is on disk. @throws LabError */
  async add(newEntry: z.infer<typeof newEntrySchema>): Promise<void> {
    const added = { ...newEntry, at: new Date().toISOString() };
    this.#entries = [...this.#read(), added];
    await appendFile(this.path, asLine(added), { mode: 0o600, flush: true }).catch((error: unknown) => {
      throw unusable(this.path, error);
    });
  }

  /**
   * The last evidence of a trial. Undefined if something that the trial depends on has changed since.
   * @param basis describes what the trial depends on (`Trial.basis`)
   */
  async evidence(id: string, basis: string): Promise<Evidence | undefined> {
    const lastEvidence = this.#read().findLast((one) => one.is === 'evidence' && one.id === id);
    return lastEvidence?.is === 'evidence' && lastEvidence.basis === basis ? lastEvidence.evidence : undefined;
  }

  /** The last run, if it has not ended and this process did not begin it. */
  async unfinished(): Promise<Unfinished | undefined> {
    const entries = this.#read();
    const lastRun = entries.findLast((one) => one.is === 'run');
    if (!lastRun || this.#hasBegun) return undefined;
    const unfinishedIds = new Set<string>();
    for (const one of entries.slice(entries.indexOf(lastRun))) {
      if (one.is === 'ended') return undefined;
      if (one.is === 'started') unfinishedIds.add(one.id);
      if (one.is === 'done') unfinishedIds.delete(one.id);
    }
    return { command: lastRun.command, at: lastRun.at, ids: [...unfinishedIds] };
  }
}

const asLine = (one: Entry) => `${JSON.stringify(one)}\n`;

function parse(line: string): readonly Entry[] {
  try {
    const { data } = entrySchema.safeParse(JSON.parse(line));
    return data ? [data] : [];
  } catch {
    return []; // A crash cut this line short.
  }
}

function unusable(path: string, error: unknown): LabError {
  return new LabError(
    `cannot use the journal ${path}: ${messageOf(error)}`,
    'move it away: lab does not need it to go on',
  );
}
