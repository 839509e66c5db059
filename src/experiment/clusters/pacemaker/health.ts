import { parseNodeHealth } from '../../../drivers/clusters/pacemaker/diagnosis/health.ts';
import { healthCheckArgv } from '../../../drivers/clusters/service/health.ts';
import type { ServiceNodeHealth } from '../../../drivers/clusters/view.ts';
import { isExpectedFailure } from '../../../model/errors.ts';
import { assertDefined } from '../../../util/assert-defined.ts';
import { quoteArgv } from '../../../model/quote.ts';
import type { GuestScriptRunner } from '../inspection.ts';

/** Implements `ClusterInspector.readNodeHealth`. */
export async function readNodeHealth(node: GuestScriptRunner): Promise<ServiceNodeHealth> {
  try {
    const [result] = await node.run([quoteArgv(healthCheckArgv)]);
    const { code, stderr } = assertDefined(result, 'the result of the health check');
    return parseNodeHealth({ code, stderr }, node.name);
  } catch (error) {
    if (!isExpectedFailure(error)) throw error;
    return { guest: node.name, is: 'silent', message: `cannot run the health check on ${node.name}: ${error.message}` };
  }
}
