import type { FailingServer } from '../../../../src/experiment/observer/evidence/failing-server.ts';
import type { Host, HostPool } from '../../../../src/model/host.ts';
import { describeCommand } from '../../../../src/model/sh.ts';

/** nginx has failed on b and works on a. */
export const failingNginx: FailingServer = {
  node: 'b',
  workingNode: 'a',
  units: ['nginx.service'],
  programs: ['nginx'],
  keywords: ['nginx'],
  paths: [],
};

/** @param respond - returns a command's output. Scripts appear by name, as in `list-listeners.sh` */
export function fakeGuests(respond: (call: { node: string; line: string; input: unknown }) => string): HostPool {
  const host = (node: string): Pick<Host, 'name' | 'run'> => ({
    name: node,
    run: (argv, options) =>
      Promise.resolve({
        argv,
        ending: 'exited',
        code: 0,
        stderr: '',
        stdout: respond({ node, line: describeCommand(argv), input: options?.input }),
      }),
  });
  return { host } as HostPool;
}
