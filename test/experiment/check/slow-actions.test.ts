import { expect, test } from 'vitest';
import { findSlowActions } from '../../../src/experiment/check/slow-actions.ts';
import { parseCibResources, unitXml } from '../clusters/cib-fixture.ts';

test.for([
  { what: 'takes 30 s under lab’s default timeout', seconds: 30, defaultTimeoutActions: ['start'], isReported: true },
  { what: 'takes 19 s', seconds: 19, defaultTimeoutActions: ['start'], isReported: false },
  { what: 'has the user’s timeout', seconds: 30, defaultTimeoutActions: ['stop'], isReported: false },
])('a start that $what is a finding: $isReported', ({ seconds, defaultTimeoutActions, isReported }) => {
  const resources = parseCibResources(unitXml('web')).map((resource) => ({
    ...resource,
    primitives: [{ id: 'web', defaultTimeoutActions }],
  }));
  const events = [
    { at: 0, guest: 'a', resource: 'web', state: 'starting' },
    { at: 1, guest: 'b', resource: 'web', state: 'stopped' },
    { at: seconds * 1000, guest: 'a', resource: 'web', state: 'started' },
  ] as const;

  const findings = findSlowActions(events, resources);

  expect(findings).toMatchObject(isReported ? [{ type: 'risk', topic: 'the web start operation' }] : []);
});
