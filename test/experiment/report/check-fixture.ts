import { parsePacemakerActionLine } from '../../../src/experiment/clusters/pacemaker/actions.ts';
import { parsePacemakerEvent } from '../../../src/experiment/clusters/pacemaker/events.ts';
import type { AgentAction } from '../../../src/experiment/history/actions.ts';
import {
  buildReportData,
  type TimedVerdict,
  type TestOutputLine,
  type ReportData,
} from '../../../src/experiment/report/data.ts';

const longGuest = 'a-guest-with-a-very-long-name-in-the-second-room';
const longResource = 'the-floating-address-of-the-web-server-for-customers';
const guests = ['frederick', longGuest];

const findings = new Map<number, Pick<TimedVerdict, 'verdict' | 'message'>>([
  [5, { verdict: 'warning', message: 'nginx: monitor does not notice a server that hangs' }],
  [
    12,
    {
      verdict: 'failed',
      message: 'nginx: stop returned 0, but 2 processes still run\nrerun: lab check nginx --only main-process-dies',
    },
  ],
  [30, { verdict: 'failed', message: 'app on frederick: start failed: error' }],
]);

/** One scenario every ten seconds. */
const verdicts = Array.from({ length: 40 }, (_, n): TimedVerdict => {
  const ok = { verdict: 'passed', message: `situation ${n} of ${longResource}` } as const;
  return { from: n * 10_000, to: n * 10_000 + 8000, ...(findings.get(n) ?? ok) };
});

const actions = verdicts.flatMap(({ from }) =>
  ['probe', 'start', 'monitor', 'monitor', 'stop', 'probe'].map((action, n): AgentAction => {
    const [code, output] = action === 'probe' ? [7, 'INFO: nginx not running'] : [0, ''];
    return {
      at: from + n * 1000,
      ms: 250,
      guest: 'frederick',
      resource: 'nginx',
      action,
      code,
      isFailure: false,
      output,
    };
  }),
);

const output = verdicts.flatMap(({ from, to }): TestOutputLine[] => [
  { at: from + 100, text: `lab fault standby ${longGuest}` },
  { at: to, text: 'lab fault end', isRepair: true },
]);

const controld = (at: number, text: string) => ({
  at,
  from: 'frederick',
  text: `pacemaker-controld[9]:  notice: ${text}`,
});

const journals = [
  ...Array.from({ length: 4000 }, (_, n) => controld(n * 100, `State transition ${n}`)),
  controld(305_000, 'Requesting local execution of start operation for app on frederick'),
  controld(306_000, 'Result of start operation for app on frederick: error'),
  controld(306_000, 'app_start_0@frederick output [ sh: cannot create /run/slowd/pid: Directory nonexistent\\n ]'),
];

/** Builds report data for a `lab check` with 40 scenarios (two failing), long names and a long log. */
export function buildCheckReportFixture(): ReportData {
  const runs = new Map([
    ['nginx', ['frederick']],
    [longResource, [longGuest]],
  ]);
  const initialView = { quorate: true, online: guests, fencing: {}, runs };
  const violations = verdicts.filter(({ verdict }) => verdict === 'failed').map(({ message }) => message);
  return buildReportData(
    { passed: false, failures: violations, command: 'lab check', output, actions, judged: verdicts },
    { name: 'check', guests, versions: [], labFile: '', calls: [], began: 0, ms: 400_000, initialView, journals },
    { parseEvent: parsePacemakerEvent, parseAction: parsePacemakerActionLine },
  );
}
