import type { Argv } from '../../../../model/host.ts';
import { NotApplicableError, healthyMonitorCodes, AgentViolationError } from '../../agents/agent-under-test.ts';
import type { AgentScenario } from '../../scenario.ts';
import { LabError } from '../../../../model/errors.ts';

/** Returns the command that removes an item listed by guest-state.sh. */
function removalArgv(line: string): Argv | undefined {
  const [kind = '', ...words] = line.split(' ');
  // /proc/self/mounts escapes a space as \040.
  if (kind === 'mount') return ['umount', ...words.map((path) => path.replaceAll(String.raw`\040`, ' '))];
  return ['address', 'route', 'link'].includes(kind) ? ['ip', kind, 'delete', ...words] : undefined;
}

export const manualRemovalScenario: AgentScenario = {
  title: 'IP address or mount removal',
  message: 'monitor, stop and start after the IP address, route or mount is removed',
  expectation: 'monitor detects the failure; stop and start succeed',
  source: 'OCF Resource Agent API 1.1, "monitor" and "stop"',
  async run(agent) {
    if ((await agent.ensureRunning()).length > 0) throw new NotApplicableError();
    const [line] = (await agent.readAddedState()).filter(removalArgv);
    const argv = line === undefined ? undefined : removalArgv(line);
    if (!argv) throw new NotApplicableError();
    await agent.mustRun(argv);
    if ((await agent.readAddedState()).includes(line ?? '')) throw new LabError(`failed to remove ${line ?? ''}`);
    const { code, message } = await agent.call('monitor');
    const isBack = (await agent.readAddedState()).includes(line ?? '');
    if (healthyMonitorCodes.includes(code) && !isBack)
      throw new AgentViolationError(`${message}, although "${line ?? ''}" had been removed`);
    await agent.stop();
    await agent.start('after stop');
  },
};
