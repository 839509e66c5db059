import { expect, test } from 'vitest';
import { readLogEvidence, selectLogEvidence } from '../../../../src/experiment/observer/evidence/logs.ts';
import { failingNginx, fakeGuests } from './fake-guests.ts';

test.for<[string, string, boolean]>([
  ['an error', 'cannot bind', true],
  ['an error about an address that resembles lab’s', 'cannot bind 10.0.0.100', true],
  ['a trace of lab’s probe', 'error reading from 10.0.0.1:4000', false],
  ['an error that the working node also logs', '[77] cannot load plugin', false],
  ['routine output', 'ready', false],
])('%s ("%s") is quoted: %s', ([, line, isQuoted]) => {
  const working = [{ lines: ['[5] cannot load plugin'] }];

  expect(selectLogEvidence('b', [{ lines: ['starting', line] }], working, ['10.0.0.1'])).toEqual(
    isQuoted ? [{ type: 'log', node: 'b', line }] : [],
  );
});

test('quotes the error on which a start timed out, even if a working node got past it', () => {
  const line = "svnserve.service: Can't open PID file '/run/svnserve/svnserve.pid' (yet?) after start: No such file";
  const failing = [line, 'svnserve.service: start operation timed out. Terminating.'];

  const evidence = selectLogEvidence('b', [{ lines: failing }], [{ lines: [line, 'Started svnserve.service.'] }], []);

  expect(evidence).toEqual([{ type: 'log', node: 'b', line }]);
});

test('quotes one line each from at most two logs', () => {
  const logs = ['x', 'y', 'z'].map((file) => ({ file, lines: ['cannot bind', 'cannot start'] }));

  expect(selectLogEvidence('b', logs, [], [])).toMatchObject([{ file: 'x' }, { file: 'y' }]);
});

test.for<[string, string, string]>([
  ['prefers the journal since the fault', 'recent error', 'recent error'],
  ['falls back to the entire boot', 'common error', 'startup error'],
])('%s', async ([, recent, quoted]) => {
  const guests = fakeGuests(({ node, line }) => {
    if (!line.includes('--unit=nginx.service')) return '';
    if (node === 'a') return 'common error';
    return line.includes('--since=@5 ') ? recent : 'startup error';
  });

  expect(await readLogEvidence(guests, failingNginx, [], 5000)).toEqual([{ type: 'log', node: 'b', line: quoted }]);
});

test('finds a server without a unit in the journal by its name', async () => {
  const guests = fakeGuests(({ line }) => (line.includes('--identifier=nginx') ? 'cannot bind' : ''));

  expect(await readLogEvidence(guests, { ...failingNginx, units: [], workingNode: undefined }, [])).toEqual([
    { type: 'log', node: 'b', line: 'cannot bind' },
  ]);
});
