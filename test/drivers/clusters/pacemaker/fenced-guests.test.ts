import { expect, test } from 'vitest';
import { parseFenceTriggers } from '../../../../src/drivers/clusters/pacemaker/fencing/fenced-guests.ts';

const failedStopLine = ' notice: Setting fail-count-route#stop_0[molly]: (unset) -> INFINITY';
const stopTrigger = { guest: 'molly', resource: 'route', isStop: true };

test.each([
  ['a failed stop', [failedStopLine], [stopTrigger]],
  ['a failed stop in newer versions', [failedStopLine.replace(']:', '] in instance_attributes:')], [stopTrigger]],
  [
    'on-fail=fence',
    [' warning: Cluster node molly will be fenced: db:0 failed there'],
    [{ ...stopTrigger, resource: 'db', isStop: false }],
  ],
  ['a failed start', [failedStopLine.replace('stop', 'start')], []],
  ['the guest has rejoined', [failedStopLine, ' notice: Node molly state is now member'], []],
  ['another guest has joined', [failedStopLine, ' notice: Node frederick state is now member'], [stopTrigger]],
  [
    'a failure that was cleared manually',
    [failedStopLine, failedStopLine.replace('(unset) -> INFINITY', 'INFINITY -> (unset)')],
    [stopTrigger],
  ],
])('finds the reason for fencing in the journal: %s', (_, lines, expected) =>
  expect(parseFenceTriggers(lines.join('\n')).open).toEqual(expected),
);
