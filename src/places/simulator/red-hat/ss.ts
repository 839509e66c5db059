import { getopt, type ProgramHandler, succeed } from '../call.ts';

/**
 * ss(8) from iproute 2.6.18. With -l, it selects only the LISTEN state: it omits the State column and finds no UDP
 * sockets. The only sockets are sshd's and fence_xvmd's.
 */
export const ss: ProgramHandler = ({ machine: { state }, args }) => {
  const options = getopt(args, ['-a', '-l', '-n', '-p', '-t', '-u']);
  const formatRow = (socketState: string, rest: string) =>
    `${options.has('-l') ? '' : socketState.padEnd(11)}${rest}\n`;
  const formatSocket = (socketState: string, port: number | undefined, program: string, pid: number) =>
    formatRow(
      socketState,
      `0      0      *:${port}      *:*${options.has('-p') ? `      users:(("${program}",${pid},3))` : ''}`,
    );
  const rows = Object.entries(state.services).flatMap(([name, { pid, listener, xvmd }]) => {
    if (name === 'sshd' && options.has('-t') && options.has('-a', '-l')) return formatSocket('LISTEN', 22, name, pid);
    if (xvmd && options.has('-u') && options.has('-a'))
      return formatSocket('UNCONN', listener?.port, 'fence_xvmd', pid);
    return [];
  });
  return succeed(formatRow('State', 'Recv-Q Send-Q Local Address:Port Peer Address:Port') + rows.join(''));
};
