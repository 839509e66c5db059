import { runDoctor } from '../../api/doctor.ts';
import type { DoctorReport } from '../../api/diagnosis/run-checks.ts';
import { type DoctorFinding, formatFixCommand } from '../../drivers/checks/check.ts';
import type { BasicChange } from '../../model/change.ts';
import { toPlainText } from '../../util/text.ts';
import { toChangeRecord } from '../../formats/change-output.ts';
import { createJsonOption, createLabCliCommand, type CommonCliOptions } from '../options.ts';
import { type TextStyler, createStyler } from '../reporters/format.ts';
import { createTerminalSession } from '../session.ts';
import { supportsColour, createColourStream } from '../terminal.ts';
import { wrapMessage } from '../layout.ts';
import { wrapToTerminal } from '../wrap-text.ts';
import { advise, labCommand } from '../../model/hint.ts';
import { formatCliHint, formatJsonLine } from '../invocation.ts';

export const command = createLabCliCommand(`
Checks fencing layer by layer, identifies the root cause of a failure and suggests a fix.
Without --fix, it is read-only: it does not lock the lab or fence any node.

Exit codes: 0 all checks passed; 1 a problem was found, or some checks could not run.

Examples:
  lab doctor
  lab doctor --fix
  lab doctor --json | jq -r 'select(.event == "diagnosis") | .cause.name'`)
  .option('--fix', 'apply the suggested fix if possible, then check again')
  .addOption(createJsonOption())
  .action(async (options: DoctorOptions) => {
    const show = (report: DoctorReport) =>
      createColourStream(process.stdout).write(
        options.json ? formatJsonReport(report) : formatTextReport(report, options),
      );
    const { diagnosis } = await runDoctor(createTerminalSession(options), options.fix, show);
    process.exitCode = diagnosis.healthy ? 0 : 1;
  });

type DoctorOptions = CommonCliOptions & { readonly fix?: boolean };

function formatJsonReport({ findings, diagnosis: { cause, layer, message, healthy } }: DoctorReport): string {
  const lines = [
    ...findings.map((finding) => ({ event: 'finding', ...finding })),
    { event: 'diagnosis', healthy, layer, message, cause: cause ?? null },
  ];
  // A change may contain a secret file. `toChangeRecord` exposes only its digest.
  const replacer = (key: string, value: unknown) =>
    key === 'change' && value ? toChangeRecord(value as BasicChange) : value;
  return lines.map((line) => formatJsonLine(line, replacer)).join('');
}

function formatTextReport({ lab, where, findings, diagnosis }: DoctorReport, options: DoctorOptions): string {
  const { cause, message, healthy } = diagnosis;
  const paint = createStyler(supportsColour(process.stdout));
  const width = Math.max(...findings.map(({ layer }) => layer.length));
  const lines = [
    `${lab} on ${where}`,
    ...findings.map((finding) => formatFindingLine(finding, width, paint)),
    '',
    cause
      ? wrapToTerminal('cause: ', `${paint('bold', cause.name)}: ${toPlainText(cause.message)}`)
      : wrapToTerminal('', paint(healthy ? 'green' : 'yellow', message)),
    ...(cause
      ? [
          wrapMessage(advise('fix:   ', cause.fix.message), process.stdout),
          `       ${toPlainText(formatCliHint(formatFixCommand(cause.fix)))}`,
        ]
      : []),
    ...(cause && !options.fix && (cause.fix.change || cause.fix.chapters)
      ? [`       to apply this fix automatically, run: ${formatCliHint(labCommand('doctor', '--fix'))}`]
      : []),
  ];
  return `${lines.join('\n')}\n`;
}

const stateLabels = {
  ok: ['ok', 'green'],
  broken: ['broken', 'red'],
  unknown: ['unknown', 'yellow'],
} as const;

function formatFindingLine(
  { state, layer, observed, proves }: DoctorFinding,
  width: number,
  paint: TextStyler,
): string {
  const [word, colour] = stateLabels[state];
  const text = toPlainText(observed).replaceAll('\n', ' ') + (proves ? ` ${paint('dim', `(${proves})`)}` : '');
  return wrapToTerminal(`  ${paint(colour, word.padEnd(7))}  ${layer.padEnd(width)}  `, text);
}
