import {
  accessSync,
  constants,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { labReport } from '../model/lab-report.ts';
import { badInput } from '../model/errors.ts';
import { escaped, verdictIn } from './page.ts';

/** How many earlier runs of a test lab keeps, besides the last one that passed. */
const earlierRuns = 5;

/** What the index needs of a `data.json` (data.ts). */
const runSchema = z.object({
  name: z.string(),
  passed: z.boolean().optional(),
  isLive: z.literal(true).optional(),
  wrong: z.array(z.string()),
  ms: z.number(),
  began: z.string(),
});

type Run = z.infer<typeof runSchema> & { readonly directory: string };

/** The broken files that lab has named already. lab reads all reports after each test. */
const named = new Set<string>();

/**
 * Reads the report in a directory. Undefined if it has no `data.json`, or a broken one, as after a power cut.
 * @param broken gets a message about a broken file, the first time
 */
function runIn(reports: string, directory: string, broken?: string[]): Run | undefined {
  const file = join(reports, directory, 'data.json');
  if (!existsSync(file)) return undefined;
  try {
    return { directory, ...runSchema.parse(JSON.parse(readFileSync(file, 'utf8'))) };
  } catch (error) {
    const why = error instanceof z.ZodError ? 'it is not a report of lab' : (error as Error).message;
    if (!broken || named.has(file)) return undefined;
    broken.push(`${file} is broken, so the list of tests leaves it out: ${why}`);
    named.add(file);
    return undefined;
  }
}

/** Makes the directory for all reports. @throws BadInput if lab cannot write there */
export function prepareReports(reports = labReport): void {
  try {
    mkdirSync(reports, { recursive: true });
    accessSync(reports, constants.W_OK);
  } catch (error) {
    throw badInput(reports, `expected a directory where lab can write its reports: ${(error as Error).message}`);
  }
}

/** All runs whose reports exist, the newest first. */
function allRuns(reports: string, broken?: string[]): readonly Run[] {
  const entries = existsSync(reports) ? readdirSync(reports) : [];
  return entries
    .flatMap((directory) => runIn(reports, directory, broken) ?? [])
    .sort((a, b) => b.began.localeCompare(a.began));
}

/**
 * Makes the directory for the report of a test. The report of its last run gets another name:
 * `moves.2026-12-22T11-53-34`.
 */
export function newReport(name: string, reports = labReport): string {
  prepareReports(reports);
  const directory = join(reports, name);
  const [last, ...earlier] = allRuns(reports).filter((run) => run.name === name);
  if (last?.directory === name) renameSync(directory, `${directory}.${last.began.slice(0, 19).replaceAll(':', '-')}`);
  const lastPassed = earlier.find(({ passed }) => passed);
  for (const run of earlier.slice(earlierRuns - 1))
    if (last?.passed || run !== lastPassed) rmSync(join(reports, run.directory), { recursive: true });
  mkdirSync(directory, { recursive: true });
  return directory;
}

/**
 * Writes `lab-report/index.html`, which lists all tests.
 * @returns a message for each broken report that lab has not named yet
 */
export function writeIndex(reports = labReport): readonly string[] {
  const broken: string[] = [];
  const runs = allRuns(reports, broken);
  const link = ({ directory }: Run, text: string) =>
    `<a href="${encodeURIComponent(directory)}/report.html">${escaped(text)}</a>`;
  const timeOf = ({ began }: Run) => began.slice(0, 19).replace('T', ' ');
  const rows = runs
    .filter(({ directory, name }) => directory === name)
    .map((run) => {
      const earlier = runs.filter(({ name, began }) => name === run.name && began < run.began);
      const lastPassed = earlier.find(({ passed }) => passed);
      const others = earlier.map((one) => link(one, `${timeOf(one)}${one.passed === false ? ' failed' : ''}`));
      return (
        `<tr class="${run.passed === false ? 'failed' : ''}"><td>${link(run, verdictIn(run))}<td>${timeOf(run)}` +
        `<td>${lastPassed ? link(lastPassed, timeOf(lastPassed)) : ''}<td>${others.join('<br>')}`
      );
    });
  if (rows.length === 0) return broken;
  writeFileSync(
    join(reports, 'index.html'),
    `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<title>Tests of lab</title>
<style>
body { font: 13px/1.45 system-ui, sans-serif; margin: 16px 24px }
th, td { text-align: left; vertical-align: top; padding: 4px 16px 4px 0; border-bottom: 1px solid #d9dde2 }
a { color: #2f6db5 } .failed td:first-child a { color: #c8322b; font-weight: 600 }
</style>
<table>
<tr><th>test<th>began (UTC)<th>last run that passed before<th>earlier runs
${rows.join('\n')}
</table>
`,
  );
  return broken;
}
