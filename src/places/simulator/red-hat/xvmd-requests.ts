import type { ServiceState } from '../state.ts';
import type { SimulatedWorld } from '../world.ts';
import { listXendDomains } from './domains.ts';
import { fenceXendDomain } from './xm-start.ts';
import { appendXvmdLog } from './xvmd.ts';

/**
 * Executes an authenticated request as fence_xvmd does (cluster project, fence/agents/xvm/fence_xvmd.c).
 * @returns the client's output and exit code, or undefined if there is no response
 */
export function handleXvmdRequest(
  world: SimulatedWorld,
  service: ServiceState,
  { operation, domain, at }: { operation: string; domain: string; at?: number },
): { readonly lines: readonly string[]; readonly code: number } | undefined {
  const log = (text: string) => appendXvmdLog(world, service, `${text}\n`);
  if (world.dom0.state.services.xend === undefined) {
    log('NOTICE: virConnectOpen(): Connection refused; cannot fence!');
    return undefined;
  }
  log(`Request to fence: ${domain}`);
  const found = listXendDomains(world).find(({ name, uuid }) => name === domain || uuid === domain);
  if (!found && !service.xvmd?.alone) {
    // The node with the highest ID responds for domains that are not running anywhere. dom0 is its cluster's only
    // node.
    log(`Evaluating Domain: ${domain}   Last Owner/State Unknown`);
    log('There is no record of that domain; returning success');
    log('Plain TCP request');
    return { lines: [], code: 0 };
  }
  log(`${domain} is running locally`);
  log('Plain TCP request');
  if (!found) return undefined;
  let succeeded = false;
  if (operation === 'null') log('NULL operation: returning failure');
  else {
    log(`${operation === 'off' ? 'Destroying' : 'Rebooting'} domain ${domain}...`);
    succeeded = fenceXendDomain(world, found.name, operation, at);
  }
  log('Sending response to caller...');
  return succeeded ? { lines: [], code: 0 } : { lines: ['Operation failed'], code: 1 };
}
