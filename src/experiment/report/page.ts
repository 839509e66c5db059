import { hash } from 'node:crypto';
import { escapeControlCharacters, formatElapsed } from '../../util/text.ts';
import script from './browser/main.ts?bundle';
import template from './browser/page.html?text';
import type { ReportData } from './data.ts';

export const escapeHtml = (text: string) =>
  escapeControlCharacters(text).replace(/[&<>"]/g, (character) => `&#${character.charCodeAt(0)};`);

const indexLink = '<a href="../index.html">all tests</a>';
const mainReportLink = '<a href="../report.html">all verdicts</a>';

type Summary = Pick<ReportData, 'name' | 'passed' | 'isLive' | 'wrong' | 'ms'>;

/** Formats a test's outcome, such as `moves passed in 31.0 s`. */
export function formatReportHeadline({ name, passed, isLive, wrong, ms }: Summary): string {
  const reason = wrong[0] === undefined ? '' : `: ${wrong[0]}`;
  if (isLive) return `${name} has been running for ${formatElapsed(ms)}${reason}`;
  if (passed === undefined) return `${name} ended after ${formatElapsed(ms)}`;
  return passed ? `${name} passed in ${formatElapsed(ms)}` : `${name} failed after ${formatElapsed(ms)}${reason}`;
}

/**
 * Renders a report as a self-contained HTML file. Text in `data` may come from untrusted guests, so the content
 * security policy allows only the script with the matching digest and blocks all external resources.
 */
export function renderReportPage(data: ReportData): string {
  const { wrong, judged, command, began, seed, versions, labFile } = data;
  const facts = [new Date(began).toUTCString(), ...(seed === undefined ? [] : [`seed ${seed}`]), ...versions]
    .map(escapeHtml)
    .join(' · ');
  const isWorkerReport = data.name.includes('/');
  const parts: Readonly<Record<string, string>> = {
    DIGEST: hash('sha256', script, 'base64'),
    TITLE: escapeHtml(formatReportHeadline(data)),
    VERDICT: wrong.length > 0 ? 'failed' : 'passed',
    COMMAND: escapeHtml(command),
    DETAILS: [
      // Skip violations that already appear in the verdict list.
      ...wrong
        .slice(1)
        .filter((text) => !judged.some(({ message }) => message.includes(text)))
        .map((text) => `<div class="wrong">${escapeHtml(text)}</div>`),
      `<div class="soft">${facts} · ${isWorkerReport ? mainReportLink : indexLink}</div>`,
      ...(labFile === '' ? [] : [`<details><summary>lab.yaml</summary><pre>${escapeHtml(labFile)}</pre></details>`]),
    ].join('\n'),
    NOTES: (data.notes ?? []).map((note) => `<li>${escapeHtml(note)}</li>`).join(''),
    // Escape < as \u003c so that the data cannot close the script element.
    SCRIPTS: `<script type="application/json" id="data">${JSON.stringify(data).replaceAll('<', '\\u003c')}</script>
<script>${script}</script>`,
  };
  return template.replace(/\b[A-Z]+\b/g, (word) => parts[word] ?? word);
}
