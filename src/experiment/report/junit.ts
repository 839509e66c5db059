import { renderXmlElement } from '../../formats/xml.ts';
import { redactSecretsInData } from '../../model/redact.ts';
import { escapeControlCharacters } from '../../util/text.ts';

/** A test case's measurements. Undefined values are omitted. */
export type JunitProperties = Readonly<Record<string, number | string | undefined>>;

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
  return renderXmlElement('testcase', { classname: 'lab', name: toSingleLine(name), time }, [
    renderProperties(properties),
    failure && renderXmlElement('failure', { message: toSingleLine(failure) }, details),
    renderReason('error', error),
    renderReason('skipped', skipped),
    output && renderXmlElement('system-out', {}, toXmlText(output)),
  ]);
}

/** Renders a test suite as JUnit XML for CI services, with secrets redacted. */
export function renderJunitXml(suite: string, cases: readonly JunitTestCase[]): string {
  const count = (key: keyof JunitTestCase) => cases.filter((testCase) => testCase[key] !== undefined).length;
  const counts = { tests: cases.length, failures: count('failure'), errors: count('error'), skipped: count('skipped') };
  const elements = redactSecretsInData(cases).map(renderTestCase);
  return `${renderXmlElement('testsuite', { name: suite, ...counts }, elements)}\n`;
}
