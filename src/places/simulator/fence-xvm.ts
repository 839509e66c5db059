import { sha256 } from './checksums.ts';
import { UsageError, fail, getopt, type ProgramHandler, type ParsedOptions, type ProgramResult } from './call.ts';
import { fenceOperationCodes, sendFenceRequest } from './fence-requests.ts';
import { listRunningGuests } from './guests.ts';
import { listIpAddresses } from './network-programs.ts';
import type { SimulatedMachine, SimulatedWorld } from './world.ts';

const defaultKeyPath = '/etc/cluster/fence_xvm.key';

/** fence_xvm(8) 4.12. A timeout only advances the simulated clock. */
export const fenceXvm: ProgramHandler = ({ world, machine, args }) => {
  const options = getopt(
    args,
    ['-d', '-u', '-h', '-V'],
    ['-i', '-a', '-p', '-r', '-C', '-c', '-k', '-H', '-o', '-t', '-w'],
  );
  const operation = options.value('-o') ?? 'reboot';
  if (fenceOperationCodes[operation] === undefined)
    return fail(1, `Unsupported operation: '${operation}'\nusage: fence_xvm [args]`);
  for (const name of ['-C', '-c', '-i'])
    if (![undefined, 'sha256', 'ipv4'].includes(options.value(name)))
      throw new UsageError(`${name} is simulated with its default only`);
  const domain = options.value('-H') ?? '';
  if (domain === '' && !['list', 'monitor'].includes(operation))
    return fail(1, 'No domain specified!\nusage: fence_xvm [args]');
  const keyPath = options.value('-k') ?? defaultKeyPath;
  const key = machine.tree.read(keyPath)?.subarray(0, 4096);
  if (!key && options.has('-k')) return fail(1, `Invalid key file: '${keyPath}'\nusage: fence_xvm [args]`);
  const debug = options.count('-d');
  const lines: string[] = debug > 0 ? [`Debugging threshold is now ${debug}`] : [];
  if (key && debug > 2)
    lines.push(
      `Reading in key file ${keyPath} into 0x7ffd41eb0000 (4096 max size)`,
      `Actual key length = ${key.length} bytes`,
    );
  if (!key) lines.push(`Could not read ${keyPath}; trying without authentication`);
  return sendRequest({ world, machine, options, lines, debug, domain, operation, key: key && sha256(key) });
};

interface ClientRequest {
  readonly world: SimulatedWorld;
  readonly machine: SimulatedMachine;
  readonly options: ParsedOptions;
  readonly lines: string[];
  readonly debug: number;
  readonly domain: string;
  readonly operation: string;
  readonly key: string | undefined;
}

function sendRequest(clientRequest: ClientRequest): ProgramResult {
  const { world, machine, options, lines, debug, domain, operation, key } = clientRequest;
  const group = options.value('-a') ?? '225.0.0.12';
  const addresses = ['127.0.0.1', ...listIpAddresses(machine)];
  if (debug > 0) {
    lines.push(
      ...addresses.map((address) => `Sending to ${group} via ${address}`),
      'Waiting for connection from XVM host daemon.',
    );
  }
  const response = sendFenceRequest(world, machine, {
    address: group,
    port: Number(options.value('-p') ?? 1229),
    key,
    operation,
    domain,
  });
  if (!response)
    return toResult(
      [...lines, 'Timed out waiting for response', 'Operation failed'],
      1,
      Number(options.value('-t') ?? 30),
    );
  if (debug > 0) {
    lines.push('Issuing TCP challenge', 'Responding to TCP challenge', 'TCP Exchange + Authentication done... ');
    if (operation !== 'list') lines.push('Waiting for return value from XVM host');
  }
  return toResult([...lines, ...response.lines], response.code);
}

function toResult(lines: readonly string[], code: number, seconds = 0): ProgramResult {
  return { code, stdout: lines.map((line) => `${line}\n`).join(''), seconds };
}

/** Whether `fence_xvm -o monitor` succeeds. Pacemaker runs it before reporting a fence device as started. */
export function canReachFenceDaemon(
  world: SimulatedWorld,
  machine: SimulatedMachine,
  args: readonly string[],
): boolean {
  const call = {
    world,
    machine,
    program: 'fence_xvm',
    args: [...args, '-o', 'monitor'],
    input: Buffer.alloc(0),
    midway: () => {},
  };
  return listRunningGuests(world).some(({ name }) => name === machine.name) && fenceXvm(call).code === 0;
}
