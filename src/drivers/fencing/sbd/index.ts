import type { Lab } from '../../../config/lab.ts';
import { getTokenTimeoutMs } from '../../../config/token-timeout.ts';
import { assertDefined } from '../../../util/assert-defined.ts';
import { getSbdTimeouts } from '../../clusters/pacemaker/cluster/quorum-disk.ts';
import { createAgentDriverBase, diagnoseFenceDevice, type FenceAgent, type FencingDriver } from '../fencing-driver.ts';
import { formatCommandTranscript } from '../null-test.ts';

function createSbdAgent(lab: Lab): FenceAgent {
  // fence_sbd waits for msgwait so that the target has time to read the message. power_timeout must exceed that.
  const timeoutSeconds = 2 * getSbdTimeouts(getTokenTimeoutMs(lab)).msgwait;
  return {
    name: 'fence_sbd',
    packages: ['fence-agents'],
    timeout: timeoutSeconds,
    typicalSeconds: 10,
    slowStart: true,
    options: ({ cluster: { tieBreaker } }, { name }) => ({
      devices: `/dev/${assertDefined(tieBreaker, 'the quorum disk').device}`,
      power_timeout: timeoutSeconds,
      pcmk_host_map: `${name}:${name}`,
    }),
  };
}

/**
 * Storage-based fencing (sbd(8)): one guest writes a poison pill to the quorum disk, and the target reads it and
 * resets itself.
 */
export const sbdDriver: FencingDriver = {
  name: 'sbd',
  message: 'self-fencing triggered by a poison pill on the quorum disk, via fence_sbd',
  stacks: ['pacemaker'],
  usesQuorumDisk: true,
  keepsDomain: true,
  ...createAgentDriverBase(createSbdAgent),
  // The cluster driver installs and configures sbd (clusters/pacemaker/quorum-disk.ts).
  packages: [],
  claims: () => [],
  files: () => [],
  checks: () => [],
  async test(lab, on, pair) {
    const request = sbdDriver.request(lab, pair.at, 'status');
    const result = await sbdDriver.run(on(pair.from.name), request);
    return {
      cause: diagnoseFenceDevice(result, pair),
      transcript: formatCommandTranscript(pair.from.name, result, request.input),
    };
  },
};
