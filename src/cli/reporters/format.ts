import { styleText } from 'node:util';
import type { EngineEvent, StepInfo } from '../../model/event.ts';
import { type styleCodes } from '../terminal.ts';

/** The event that lists all steps of a run. */
export type RunOutlineEvent = Extract<EngineEvent, { event: 'outline' }>;

export type OutlinedChapter = RunOutlineEvent['chapters'][number];

/** The escape filter would print any other style as text. */
type TextStyle = keyof typeof styleCodes;

/** Applies a terminal style to text, or returns it unchanged if colours are disabled. */
export type TextStyler = (format: TextStyle | TextStyle[], text: string) => string;

export function createStyler(colours: boolean): TextStyler {
  // Without this option, newer Node versions do their own TTY detection on stdout.
  return (format, text) => (colours ? styleText(format, text, { validateStream: false }) : text);
}

/** Formats a chapter heading: `4 Guest definitions`. Only the cookbook's chapters are numbered. */
export function formatChapterHeading({ id, title }: { readonly id: string; readonly title: string }): string {
  return /^\d+$/.test(id) ? `${id} ${title}` : title;
}

/** Formats a step's title with its host. The hypervisor host is omitted because most steps run there. */
export function formatStepTitle({ title, host }: StepInfo): string {
  // Events do not distinguish hosts from guests, but no guest can be named dom0 or host.
  return ['dom0', 'host'].includes(host) || title.includes(host) ? title : `${title} (${host})`;
}

/** Formats skipped items, grouped by reason: `skipped: pause, power (needs VMs); delay (no module)`. */
export function formatSkipped(skipped: readonly { readonly what: string; readonly why: string }[]): string {
  const reasons = [...new Set(skipped.map(({ why }) => why))];
  const withReason = (why: string) => skipped.flatMap((item) => (item.why === why ? item.what : [])).join(', ');
  return `skipped: ${reasons.map((why) => `${withReason(why)} (${why})`).join('; ')}`;
}
