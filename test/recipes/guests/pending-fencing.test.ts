import { expect, test } from 'vitest';
import { waitForPendingFencing } from '../../../recipes/guests/pending-fencing.ts';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import { UnreachableError } from '../../../src/model/errors.ts';
import type { Argv, Host, HostReader } from '../../../src/model/host.ts';

/** The node awaiting fencing, and the controller state. `gone` means that the observing node is off. */
type PollResult = readonly [unclean: string, controller: string] | 'gone';

test.each<[string, readonly PollResult[]]>([
  [
    'the cluster has fenced the guest and is idle',
    [
      ['b', 'S_IDLE'],
      ['', 'S_TRANSITION_ENGINE'],
      ['', 'S_IDLE'],
    ],
  ],
  ['the observing node is the only one left to fence', [['a', 'S_TRANSITION_ENGINE']]],
  ['the observing node is off', [['b', 'S_TRANSITION_ENGINE'], 'gone']],
])('lab up waits until %s', async (_, laterPolls) => {
  const polls: PollResult[] = [['b', 'S_TRANSITION_ENGINE'], ...laterPolls];
  let currentPoll: PollResult | undefined;
  const read = async (name: string, [program]: Argv) => {
    if (name === 'a' && program === 'crm_mon') currentPoll = polls.shift();
    const result = name === 'a' ? currentPoll : 'gone';
    if (result === undefined) expect.unreachable('lab waited too long');
    if (result === 'gone') throw new UnreachableError(name, 'it is off');
    const node = result[0] && `<node name="${result[0]}" unclean="true"/>`;
    const state = `<pacemaker-result><nodes>${node}</nodes></pacemaker-result>`;
    return { code: 0, stderr: '', stdout: program === 'crm_mon' ? state : result[1] };
  };
  const on = (name: string) => ({ name, read: (argv: Argv) => read(name, argv) }) as unknown as HostReader;
  const lab = { ...parseLab('guests: [a, b]\nhypervisor: container', 'lab.yaml'), existing: ['a', 'b'] };
  const step = waitForPendingFencing(lab);

  const [change] = await step.plan({ host: on('host'), on });
  if (change?.is !== 'act') expect.unreachable('lab did not wait');
  await change.act({} as Host, () => {});

  expect(change.message).toBe('wait for a to fence b');
  expect(polls.filter((poll) => poll !== 'gone')).toEqual([]);
});

test('Ctrl-C ends the wait for pending fencing', async () => {
  const stdout = '<pacemaker-result><nodes><node name="b" unclean="true"/></nodes></pacemaker-result>';
  const on = (name: string) => ({ name, read: async () => ({ code: 0, stderr: '', stdout }) }) as unknown as HostReader;
  const lab = { ...parseLab('guests: [a, b]\nhypervisor: container', 'lab.yaml'), existing: ['a', 'b'] };
  const [change] = await waitForPendingFencing(lab).plan({ host: on('host'), on });
  if (change?.is !== 'act') expect.unreachable('lab did not wait');

  const waiting = change.act({} as Host, () => {}, AbortSignal.abort(new Error('interrupted')));

  await expect(waiting).rejects.toThrow('interrupted');
});
