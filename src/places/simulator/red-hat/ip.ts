import { type ProgramCall, type ProgramResult, succeed } from '../call.ts';
import { ip as commonIp, listIpAddresses } from '../network-programs.ts';

/** Renders `ip maddr show`. Unless it has -I, fence_xvmd joins its group on the default route's NIC. */
function renderMulticastGroups({ machine: { state, tree } }: ProgramCall): string {
  const { xvmd, listener } = state.services.fence_xvmd ?? {};
  const nics = ['lo', ...(tree.list('/sys/class/net') ?? [])];
  const groups = (nic: string) => [
    ...(xvmd?.ready && nic === (listener?.interface || 'eth0') ? [listener?.address] : []),
    '224.0.0.1',
  ];
  return nics
    .map(
      (nic, n) =>
        `${n + 1}:\t${nic}\n${groups(nic)
          .map((group) => `\tinet  ${group}\n`)
          .join('')}`,
    )
    .join('');
}

/** ip(8) from iproute 2.6.18, on a machine that routes everything through eth0. */
export function redHatIp(call: ProgramCall): ProgramResult {
  const line = call.args.join(' ');
  if (line === 'maddr show') return succeed(renderMulticastGroups(call));
  const destination = /^route get (\S+)$/.exec(line)?.[1];
  if (destination !== undefined) return succeed(`${destination} dev eth0  src ${listIpAddresses(call.machine)[0]} \n`);
  if (line.startsWith('route show to match ')) return succeed('default dev eth0  scope link \n');
  if (line.startsWith('route show proto ')) return succeed();
  return commonIp(call);
}
