import { expect, test } from 'vitest';
import { ensureFencerConfigured } from '../../../../src/drivers/clusters/pacemaker/fencing/fencer.ts';
import type { HostReader } from '../../../../src/model/host.ts';

const connectFailureLog = 'Starting Pacemaker fencer\nCould not connect to the CIB manager\n';

/** Plans the next change on molly, given its fencer log. */
async function planNextChange(log: string, isOnline: boolean) {
  const statusXml =
    '<pacemaker-result><summary><current_dc with_quorum="true"/></summary>' +
    `<nodes><node name="molly" online="${isOnline}"/></nodes></pacemaker-result>`;
  const host = {
    read: async ([program]: readonly string[]) => ({
      code: 0,
      stdout: program === 'journalctl' ? log : statusXml,
      stderr: '',
    }),
  } as unknown as HostReader;
  const step = ensureFencerConfigured('molly');
  return (await step.plan({ host, on: () => host })).map((change) =>
    change.is === 'command' ? change.argv.join(' ') : change.is,
  );
}

test('restarts Pacemaker on an online node until the fencer has a configuration', async () => {
  expect(await planNextChange(connectFailureLog, false)).toEqual(['wait']);
  expect(await planNextChange(connectFailureLog, true)).toEqual(['systemctl restart pacemaker']);
  expect(await planNextChange(`${connectFailureLog}Starting Pacemaker fencer\n`, true)).toEqual([]);
});
