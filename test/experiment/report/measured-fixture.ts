import { parsePacemakerEvent } from '../../../src/experiment/clusters/pacemaker/events.ts';
import type { ExperimentRunner } from '../../../src/experiment/run/experiment.ts';
import { buildReportData, type ReportData, type TimedVerdict } from '../../../src/experiment/report/data.ts';
import { appendWorkerTimelines } from '../../../src/experiment/report/worker-timelines.ts';
import { buildMeasuredRecord, faultAt } from '../verdict/measured-record.ts';
import { judgeRecords } from '../verdict/records.ts';
import { addOutcomeToReport } from '../../../src/experiment/run/report-verdicts.ts';

/** Builds the report of a check with one measured power loss, which ran on a worker cluster. */
export function buildMeasuredReportFixture(): ReportData {
  const name = 'check/cluster-2';
  const judged: TimedVerdict[] = [];
  const runner = { report: { judged } } as ExperimentRunner;
  for (const outcome of judgeRecords([buildMeasuredRecord('clients')]).outcomes)
    addOutcomeToReport(runner, outcome, name);
  const guests = ['a', 'b'];
  const initialView = { quorate: true, online: guests, fencing: {}, runs: new Map([['web', ['a']]]) };
  const recorded = { guests, versions: [], labFile: '', calls: [], ms: 20_000, initialView };
  const parsers = { parseEvent: parsePacemakerEvent };
  const journals = [
    { at: faultAt + 7300, from: 'b', text: 'pacemaker-controld[9]: Node a state is now lost' },
    { at: faultAt + 9700, from: 'b', text: "pacemaker-fenced[8]: Operation 'reboot' targeting a by b for x: OK" },
  ];
  const worker = buildReportData(
    { failures: [], output: [{ at: faultAt, text: 'lab fault power a' }] },
    { ...recorded, name, began: faultAt - 2000, journals },
    parsers,
  );
  const main = buildReportData(
    { passed: true, failures: [], output: [], judged },
    { ...recorded, name: 'check', began: faultAt - 5000, journals: [] },
    parsers,
  );
  return appendWorkerTimelines(main, [worker]);
}
