import { renderXmlElement } from '../../formats/xml.ts';
import { sanitizeForDisplay } from '../../util/redact-secrets.ts';

/** A test case's measurements. Undefined values are omitted. */
export type JunitProperties = Readonly<Record<string, number | string | undefined>>;

export interface JunitTestResult {
  /** The name of the run (runs.ts). */
  readonly name: string;
  /** How long the test took, in milliseconds. */
  readonly ms: number;
  /** Why the test failed. Undefined if it passed. */
  readonly failure?: string;
  /** The full description of the failure, which may span several lines. */
  readonly failureDetails?: string;
  /** Additional details, written to `system-out`. */
  readonly output?: string;
  readonly properties?: JunitProperties;
}

/** Tests that have no result, and the reason. They count as errors unless the user chose to skip them. */
export interface TestsNotRun {
  readonly names: readonly string[];
  readonly why: string;
  readonly isSkipped?: boolean;
  readonly properties?: JunitProperties;
}

/** XML attribute values cannot contain tabs or newlines. */
const toSingleLine = (text: string) => sanitizeForDisplay(text).replace(/[\t\n]/g, ' ');

function renderProperties(properties: JunitProperties = {}): string | undefined {
  const elements = Object.entries(properties).flatMap(([name, value]) =>
    value === undefined ? [] : renderXmlElement('property', { name, value }),
  );
  return elements.length > 0 ? renderXmlElement('properties', {}, elements) : undefined;
}

/** Renders the results as JUnit XML for CI services. */
export function renderJunitXml(
  results: readonly JunitTestResult[],
  notRun: readonly TestsNotRun[],
  suite = 'lab test',
): string {
  const seconds = ({ ms }: JunitTestResult) => (ms / 1000).toFixed(3);
  const cases = results.map((result) => {
    const failure =
      result.failure &&
      renderXmlElement(
        'failure',
        { message: toSingleLine(result.failure) },
        result.failureDetails && sanitizeForDisplay(result.failureDetails),
      );
    const output = result.output && renderXmlElement('system-out', {}, sanitizeForDisplay(result.output));
    return renderXmlElement('testcase', { classname: 'lab', name: result.name, time: seconds(result) }, [
      renderProperties(result.properties),
      failure,
      output,
    ]);
  });
  const missing = notRun.flatMap(({ names, why, isSkipped, properties }) => {
    const reason = renderXmlElement(isSkipped ? 'skipped' : 'error', {
      message: toSingleLine(why.replaceAll(/(?<!:)\n\s*/g, ' | ')),
    });
    return names.map((name) =>
      renderXmlElement('testcase', { classname: 'lab', name }, [renderProperties(properties), reason]),
    );
  });
  const skipped = notRun.flatMap(({ names, isSkipped }) => (isSkipped ? names : [])).length;
  const counts = {
    tests: results.length + missing.length,
    failures: results.filter(({ failure }) => failure !== undefined).length,
    errors: missing.length - skipped,
    skipped,
  };
  return `${renderXmlElement('testsuite', { name: suite, ...counts }, [...cases, ...missing])}\n`;
}
