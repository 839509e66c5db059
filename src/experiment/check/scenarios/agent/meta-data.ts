import { ocfExitCodes } from '../../../clusters/inspection.ts';
import { getChildElements, findElement } from '../../../../formats/xml.ts';
import { NotApplicableError, AgentViolationError } from '../../agents/agent-under-test.ts';
import { readAgentMetaData } from '../../agents/meta-data.ts';
import type { AgentScenario } from '../../scenario.ts';

export const metaDataScenario: AgentScenario = {
  title: 'meta-data',
  message: 'provides valid meta-data',
  expectation: 'the meta-data is valid XML and lists the required actions',
  source: 'OCF Resource Agent API 1.1, "Resource Agent Meta-Data" and "Exit Status Codes"',
  runsAlone: true,
  async run(agent) {
    if (!agent.hasMetaData) throw new NotApplicableError();
    const metaData = await readAgentMetaData(agent);
    if (typeof metaData === 'string') throw new AgentViolationError(metaData);
    const listed = getChildElements(findElement(metaData, 'actions'), 'action').map(
      ({ attributes }) => attributes.name,
    );
    const needed = ['start', 'stop', 'monitor', ...(agent.agent.score ? ['promote', 'demote'] : [])];
    const missing = needed.filter((action) => !listed.includes(action));
    if (missing.length > 0)
      agent.warnings.push(`the agent's meta-data is missing required actions: ${missing.join(', ')}`);
    const { code } = await agent.call('no-such-action');
    if (code === ocfExitCodes.success)
      agent.warnings.push('the agent returned 0 for an unknown action; it should return 3 (unimplemented)');
  },
};
