import { describe, expect, test } from 'vitest';
import { readQuorumProblem, waitForQuorum } from '../../../src/drivers/clusters/pacemaker/cluster/quorum.ts';
import { checkQuorumAfterRemoval, keepsQuorumWithout } from '../../../src/drivers/clusters/quorum.ts';
import type { Lab } from '../../../src/config/lab.ts';
import type { NodesOnlyLab } from '../../../src/config/nodes.ts';
import type { HostReader } from '../../../src/model/host.ts';
import type { HostReaders } from '../../../src/model/step.ts';
import { formatHints } from '../../../src/model/hint.ts';

/** Creates one guest per letter. */
const createGuests = (letters: string) => letters.split('').map((name) => ({ name }));

describe('guests leaving a running cluster', () => {
  /** A capital letter denotes a running guest. */
  const checkRemoval = (remaining: string, leaving: string) =>
    checkQuorumAfterRemoval(
      {} as HostReaders,
      { guests: createGuests(remaining), leaving: createGuests(leaving) } as unknown as Lab,
      {
        isRunning: async (_, { name }) => name === name.toUpperCase(),
      },
    );

  test.each([
    ['two of three remain', 'AB', 'C'],
    ['three of five remain', 'ABC', 'DE'],
    ['one of two remains', 'A', 'B'],
    ['new guests are still off', 'ABcde', 'F'],
    ['all leaving guests are off', 'A', 'bc'],
    ['no guest leaves', 'abc', ''],
  ])('may leave if %s', async (_, remaining, leaving) => {
    expect(await checkRemoval(remaining, leaving)).toBeUndefined();
  });

  test.each([
    ['two of four remain', 'AB', 'CD'],
    ['three of six remain', 'ABC', 'DEF'],
    ['one of three remains', 'A', 'BC'],
    ['neither of two remains', 'c', 'AB'],
    ['a majority would depend on guests that are off', 'ABefg', 'CD'],
    ['only half remain, counting the vote of a departing guest that is off', 'AB', 'Cd'],
  ])('may not leave if %s', async (_, remaining, leaving) => {
    expect(await checkRemoval(remaining, leaving)).toBeDefined();
  });

  test('are listed with a suggested fix', async () => {
    expect(formatHints(await checkRemoval('AB', 'CD'))).toEqual({
      message: 'cannot remove C, D from a running 4-node cluster: the remaining 2 would lose quorum',
      hint: 'remove fewer guests at a time, or apply the change offline by running: lab down && lab up',
    });
  });
});

describe('lab up waits until corosync is quorate with every guest’s vote', () => {
  const status = (quorate: string, votes: number) =>
    `Nodes:            ${votes}\nQuorate:          ${quorate}\n\nExpected votes:   12\nTotal votes:      ${votes}\n`;

  test.each([
    [status('Yes', 12), '', undefined],
    [status('Yes', 13), '', undefined],
    [status('Yes', 11), '', '11 of 12 votes'],
    [status('No', 6), '', 'not quorate'],
    ['Quorate:          Yes\n', '', '0 of 12 votes'],
    ['', 'Cannot initialize QUORUM service\n', 'not quorate (Cannot initialize QUORUM service)'],
  ])('%j %j: %s', async (stdout, stderr, problem) => {
    const read: HostReader['read'] = async (argv) => {
      expect(argv).toEqual(['corosync-quorumtool', '-s']);
      return { argv, code: 0, stdout, stderr };
    };
    const lab = { guests: createGuests('ABCDEFGHIJKL') } as unknown as Lab;

    expect(await readQuorumProblem({ host: { read } } as HostReaders, lab)).toBe(problem);
  });
});

describe('the wait for quorum', () => {
  const createTask = (hasContainers: boolean, guests: string) =>
    waitForQuorum('a', {
      guestCapabilities: { mayStall: !hasContainers },
      guests: createGuests(guests),
    } as unknown as Lab);

  /** Pacemaker is running on the guests with a capital letter. */
  function fakeReaders(quorumStatus: string): HostReaders {
    const on = (name: string) => {
      const read: HostReader['read'] = async (argv) => {
        const state = argv.includes('pacemaker') && name === name.toUpperCase() ? 'active' : 'inactive';
        return { argv, code: 0, stdout: argv[0] === 'systemctl' ? `ActiveState=${state}` : quorumStatus, stderr: '' };
      };
      return { name, read } as HostReader;
    };
    return { host: on('a'), on };
  }

  test.each([
    ['applies to VMs', false, 'ab', true],
    ['applies to a large cluster of containers', true, 'abcdefghi', true],
    ['applies to a container that joins a running cluster', true, 'aB', true],
    ['is skipped by a few containers that start together', true, 'ab', false],
  ])('%s', async (_, hasContainers, guests, waits) => {
    const task = createTask(hasContainers, guests);

    expect(await task.plan(fakeReaders('Quorate: No'))).toMatchObject(
      waits ? [{ is: 'wait', message: 'wait: not quorate' }] : [],
    );
    expect(await task.plan(fakeReaders('Quorate: Yes\nTotal votes: 9'))).toEqual([]);
  });

  test.each([false, true])('times out with the quorum status (containers: %s)', async (hasContainers) => {
    const { title, waitPolicy } = createTask(hasContainers, 'ab');

    expect(title).toContain('quorum');
    expect(waitPolicy).toMatchObject({ timeoutMs: 90_000, ...(hasContainers && { startsSlowly: true }) });
    expect(await waitPolicy?.diagnose?.(fakeReaders('Quorate: No'))).toEqual([
      'a# corosync-quorumtool -s',
      '  Quorate: No',
    ]);
  });
});

test.for([
  { nodeIds: [1, 2, 3], hasTieBreaker: true, dispensable: [1, 2, 3] },
  { nodeIds: [1, 2], hasTieBreaker: false, dispensable: [1, 2] },
  { nodeIds: [7, 2], hasTieBreaker: true, dispensable: [7] },
  { nodeIds: [1], hasTieBreaker: false, dispensable: [] },
])(
  'the nodes $nodeIds keep quorum without any one of $dispensable (auto_tie_breaker: $hasTieBreaker)',
  ({ nodeIds, hasTieBreaker, dispensable }) => {
    const guests = nodeIds.map((nodeId) => ({ nodeId }));
    const lab = { guests, cluster: { auto_tie_breaker: hasTieBreaker } } as unknown as NodesOnlyLab;

    expect(lab.guests.filter((node) => keepsQuorumWithout(lab, node)).map(({ nodeId }) => nodeId)).toEqual(dispensable);
  },
);
