import { type Cause, type Finding, typedCommand } from '../../checks/check.ts';
import { checksOf, diagnose, type Diagnosis } from '../../doctor/examine.ts';
import { doctorChapter } from '../../doctor/fix.ts';
import { type Lab, onHost } from '../../lab/lab.ts';
import type { Change } from '../../model/change.ts';
import { typed } from '../called.ts';
import { openContext } from '../context.ts';
import { findingsOf } from '../diagnosis.ts';
import { changeAsJson } from '../reporters/changes.ts';
import { tidy } from '../../model/text.ts';
import { type Paint, painter } from '../reporters/words.ts';
import { showHosts } from '../where.ts';
import { json, labCommand, resumeCommand, type WhichLab } from '../options.ts';
import { showsColours, withColours } from '../terminal.ts';
import { askForOutsideFiles } from '../outside-files.ts';
import { runChapters } from '../run.ts';
import { wrapped } from '../wrapped.ts';
import { runAtWork, showRunAtWork } from '../run-at-work.ts';

export const command = labCommand(`
lab doctor checks layer by layer, names the one cause, and says how to repair it. Without --fix it only reads,
needs no lock, and fences nobody. Exit codes: 0 all layers work; 1 it found a cause, or could not check all layers.

Examples:
  lab doctor
  lab doctor --fix
  lab doctor --json | jq -r 'select(.event == "diagnosis") | .cause.name'`)
  .option('--fix', 'repair the cause, if lab can, and check again')
  .addOption(json())
  .action(async (options: DoctorOptions) => {
    process.exitCode = await doctorCommand(options);
  });

type DoctorOptions = WhichLab & { readonly json?: boolean; readonly fix?: boolean };

export async function doctorCommand(options: DoctorOptions): Promise<number> {
  const { cause, layer, allHold } = await examination(options);
  if (!options.fix || !cause || layer === undefined) return allHold ? 0 : 1;
  if (!(await cure(options, cause, layer))) return 1;
  return (await examination(options)).allHold ? 0 : 1;
}

async function examination(options: DoctorOptions): Promise<Diagnosis> {
  const context = await openContext(options);
  const [found, atWork] = await Promise.all([findingsOf(context), runAtWork(context)]);
  if (atWork) process.stderr.write(`lab: ${showRunAtWork(atWork)}; the cause may be only that it has not ended\n`);
  const findings = found.map((finding) => ({
    ...finding,
    cause: finding.cause && withOptions(finding.cause, options),
  }));
  const diagnosis = diagnose(findings);
  const text = options.json ? asJson(findings, diagnosis) : asText(context.lab, findings, diagnosis, options);
  withColours(process.stdout).write(text);
  return diagnosis;
}

/** Adds the --file and --host of this run to the command that cures a cause. */
function withOptions(cause: Cause, { file, host }: DoctorOptions): Cause {
  // A command that names another host keeps it: `lab up --host sandbox`.
  const commands = /\blab (up|down|ssh|fence-test)\b(?! --host)/g;
  const command = cause.cure.command.replace(commands, (labCall) => resumeCommand(labCall, { file, host }));
  return { ...cause, cure: { ...cause.cure, command } };
}

/** Removes the cause with a normal run, which takes the lock. @returns whether the run succeeded */
async function cure(options: DoctorOptions, cause: Cause, layer: string): Promise<boolean> {
  const context = await openContext(options);
  const { chapters } = cause.cure;
  const repair = doctorChapter(checksOf(onHost(context.lab)), layer, cause);
  if (!repair && !chapters) {
    const command = typedCommand(cause.cure);
    process.stderr.write(`lab: nothing was changed, because lab cannot do this repair; run: ${typed(command)}\n`);
    return false;
  }
  if (!repair) await askForOutsideFiles(context, options);
  const chaptersToRun = repair ? [repair] : context.chapters(chapters);
  // `yes`, because --fix agrees to the cure. This is safe: no cure runs a chapter that removes guests or makes their disks.
  return (await runChapters(context, chaptersToRun, { ...options, yes: true, brief: true }, 'lab doctor --fix')) === 0;
}

function asJson(findings: readonly Finding[], { cause, layer, says, allHold }: Diagnosis): string {
  const lines = [
    ...findings.map((finding) => ({ event: 'finding', ...finding })),
    { event: 'diagnosis', holds: allHold, layer, says, cause: cause ?? null },
  ];
  // A change may contain a secret file. changeAsJson prints only its digest.
  const plain = (key: string, value: unknown) => (key === 'change' && value ? changeAsJson(value as Change) : value);
  return lines.map((line) => `${JSON.stringify(line, plain)}\n`).join('');
}

function asText(lab: Lab, findings: readonly Finding[], diagnosis: Diagnosis, options: DoctorOptions): string {
  const { cause, says, allHold } = diagnosis;
  const paint = painter(showsColours(process.stdout));
  const width = Math.max(...findings.map(({ layer }) => layer.length));
  const lines = [
    `${lab.name} on ${showHosts(lab)}`,
    ...findings.map((finding) => line(finding, width, paint)),
    '',
    cause ? `cause: ${paint('bold', cause.name)}: ${tidy(cause.says)}` : paint(allHold ? 'green' : 'yellow', says),
    ...(cause ? [`cure:  ${typed(cause.cure.says)}`, `       ${tidy(typed(typedCommand(cause.cure)))}`] : []),
    ...(cause && !options.fix && (cause.cure.change || cause.cure.chapters)
      ? [`       or let lab do it: ${typed(resumeCommand('lab doctor --fix', options))}`]
      : []),
  ];
  return `${lines.join('\n')}\n`;
}

const words = {
  holds: ['ok', 'green'],
  broken: ['broken', 'red'],
  unknown: ['unknown', 'yellow'],
} as const;

function line({ state, layer, saw, proves }: Finding, width: number, paint: Paint): string {
  const [word, colour] = words[state];
  const text = tidy(saw).replaceAll('\n', ' ') + (proves ? ` ${paint('dim', `(${proves})`)}` : '');
  return wrapped(`  ${paint(colour, word.padEnd(7))}  ${layer.padEnd(width)}  `, text);
}
