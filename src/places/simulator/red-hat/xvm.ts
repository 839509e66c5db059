import { sha256 } from '../checksums.ts';
import { UsageError, fail, getopt, type ProgramHandler, type ParsedOptions, type ProgramResult } from '../call.ts';
import { sendFenceRequest } from '../fence-requests.ts';
import { listIpAddresses } from '../network-programs.ts';
import type { SimulatedMachine } from '../world.ts';

/** The only operations that cman 2.x's fence_xvm supports. */
const operations: Readonly<Record<string, number>> = { null: 0, off: 1, reboot: 2 };

/** fence_xvm(8) from cman 2.x. A timeout only advances the simulated clock. */
export const cman2FenceXvm: ProgramHandler = ({ world, machine, args }) => {
  const options = getopt(
    args,
    ['-d', '-f', '-u', '-h', '-?', '-V'],
    ['-i', '-a', '-p', '-r', '-C', '-c', '-k', '-H', '-o', '-t'],
  );
  const operation = options.value('-o') ?? 'reboot';
  const op = operations[operation];
  if (options.has('-h', '-?')) return { code: 0, stdout: 'usage: fence_xvm [args]\n' };
  if (op === undefined) return fail(1, `Unsupported operation: ${operation}\nusage: fence_xvm [args]`);
  for (const name of ['-C', '-c', '-i'])
    if (![undefined, 'sha256', 'ipv4'].includes(options.value(name)))
      throw new UsageError(`${name} is simulated with its default only`);
  const domain = options.value('-H');
  if (domain === undefined) return fail(1, 'No domain specified!\nusage: fence_xvm [args]');
  const path = options.value('-k') ?? '/etc/cluster/fence_xvm.key';
  const key = machine.tree.read(path)?.subarray(0, 4096);
  const debug = options.count('-d');
  let output = debug > 0 ? `Debugging threshold is now ${debug}\n` : '';
  if (!key) output += `Could not read ${path}; trying without authentication\n`;
  if (debug > 0) output += formatSendLog(machine, options);
  const fenceRequest = {
    address: options.value('-a') ?? '225.0.0.12',
    port: Number(options.value('-p') ?? 1229),
    key: key && sha256(key),
    operation,
    domain,
  };
  const challenge = debug > 0 ? 'Issuing TCP challenge\n' : '';
  const response = sendFenceRequest(world, machine, fenceRequest);
  if (!response) return failWithTimeout(output, Number(options.value('-t') ?? 30));
  if (debug > 0)
    output +=
      `${challenge}Responding to TCP challenge\n` +
      'TCP Exchange + Authentication done... \n' +
      'Waiting for return value from XVM host\n';
  return {
    code: response.code,
    stdout: `${output}Remote: Operation ${response.code === 0 ? 'was successful' : 'failed'}\n`,
  };
};

const failWithTimeout = (output: string, seconds: number): ProgramResult => ({
  code: 1,
  stdout: `${output}Timed out waiting for response\n`,
  seconds,
});

function formatSendLog(machine: SimulatedMachine, options: ParsedOptions): string {
  const group = options.value('-a') ?? '225.0.0.12';
  const sent = ['127.0.0.1', ...listIpAddresses(machine)].map((address) => `Sending to ${group} via ${address}\n`);
  return `${sent.join('')}Waiting for connection from XVM host daemon.\n`;
}
