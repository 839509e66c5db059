import { ocfExitCodes } from '../../clusters/inspection.ts';
import { type Element, parseXml } from '../../../formats/xml.ts';
import { InvalidInputError } from '../../../model/errors.ts';
import type { AgentUnderTest } from './agent-under-test.ts';

/** Calls the meta-data action and returns its `resource-agent` element, or an error message if there is none. */
export async function readAgentMetaData(agent: AgentUnderTest): Promise<Element | string> {
  const { code, output, message } = await agent.call('meta-data', [ocfExitCodes.success]);
  if (code !== ocfExitCodes.success) return message;
  // `output` includes stderr, which Pacemaker ignores.
  const [xml = output] = /<resource-agent[\s>][^]*<\/resource-agent>/.exec(output) ?? [];
  try {
    return parseXml(xml, 'resource-agent', 'meta-data');
  } catch (error) {
    if (error instanceof InvalidInputError) return error.message;
    throw error;
  }
}
