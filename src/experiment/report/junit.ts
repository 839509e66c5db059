import { renderXmlElement } from '../../formats/xml.ts';
import { redactSecretsInData } from '../../model/redact.ts';
import { escapeControlCharacters } from '../../util/text.ts';

/** A test case's measurements. Undefined values are omitted. */
export type JunitProperties = Readonly<Record<string, number | string | boolean | undefined>>;

/** A test's result, or the reason why it has none. */
export interface JunitTestCase {
  readonly name: string;
  /** How long the test took, in milliseconds. */
  readonly ms?: number;
  /** Why the test failed. */
  readonly failure?: string;
  /** The full description of the failure, which may span several lines. */
  readonly failureDetails?: string;
  /** Why the test has no result, although it should have one. */
  readonly error?: string;
  /** Why the test was left out on purpose. */
  readonly skipped?: string;
  /** Additional details, written to `system-out`. */
  readonly output?: string;
  readonly properties?: JunitProperties;
}

/** Escapes the characters that XML 1.0 forbids even as references, such as ESC and U+FFFE, as JSON does. */
const toXmlText = (text: string) =>
  escapeControlCharacters(text).replace(/[\p{Cs}\uFFFE\uFFFF]/gu, (unit) => `\\u${unit.charCodeAt(0).toString(16)}`);

/** CI services show an attribute on one line. */
const toSingleLine = (text: string) => toXmlText(text).replace(/[\t\n]/g, ' ');

function renderProperties(properties: JunitProperties = {}): string | undefined {
  const elements = Object.entries(properties).flatMap(([name, value]) =>
    value === undefined ? [] : renderXmlElement('property', { name, value: toSingleLine(String(value)) }),
  );
  return elements.length > 0 ? renderXmlElement('properties', {}, elements) : undefined;
}

function renderTestCase({ name, ms, failure, failureDetails, error, skipped, output, properties }: JunitTestCase) {
  const renderReason = (tag: string, reason?: string) =>
    reason && renderXmlElement(tag, { message: toSingleLine(reason.replaceAll(/(?<!:)\n\s*/g, ' | ')) });
  const time = ms === undefined ? undefined : (ms / 1000).toFixed(3);
  const details = failureDetails && toXmlText(failureDetails);
  return renderXmlElement('testcase', { classname: 'lab', name, time }, [
    renderProperties(properties),
    failure && renderXmlElement('failure', { message: toSingleLine(failure) }, details),
    renderReason('error', error),
    renderReason('skipped', skipped),
    output && renderXmlElement('system-out', {}, toXmlText(output)),
  ]);
}

/**
 * Gives each case the name that the file shows, numbering those that repeat: of several tests with one name, GitLab
 * keeps only the first (docs.gitlab.com/ci/testing/unit_test_reports).
 */
function assignUniqueNames(cases: readonly JunitTestCase[]): readonly JunitTestCase[] {
  const taken = new Set<string>();
  return cases.map((testCase) => {
    const base = toSingleLine(testCase.name);
    let name = base;
    for (let n = 2; taken.has(name); n++) name = `${base} (${n})`;
    taken.add(name);
    return { ...testCase, name };
  });
}

/** Renders a test suite as JUnit XML for CI services, with secrets redacted and no name repeated. */
export function renderJunitXml(suite: string, cases: readonly JunitTestCase[]): string {
  const count = (key: keyof JunitTestCase) => cases.filter((testCase) => testCase[key] !== undefined).length;
  const counts = { tests: cases.length, failures: count('failure'), errors: count('error'), skipped: count('skipped') };
  const elements = assignUniqueNames(redactSecretsInData(cases)).map(renderTestCase);
  return `${renderXmlElement('testsuite', { name: suite, ...counts }, elements)}\n`;
}
