import { copyFiles, parseCopyLocations } from '../../api/copy.ts';
import { withLabContext } from '../../labs/open.ts';
import { assertNotInterrupted } from '../../labs/session.ts';
import { assertDefined } from '../../util/assert-defined.ts';
import type { Argv, HostName } from '../../model/host.ts';
import { warnIfGuestUnresponsive } from '../remote-shell.ts';
import { createLabCliCommand, type CommonCliOptions } from '../options.ts';
import { readProgressLine } from '../progress-line.ts';
import { createTerminalSession } from '../session.ts';
import { assertRealGuests } from '../../labs/context.ts';

export const command = createLabCliCommand(`
Copies files and directories recursively, preserving modes, timestamps, links and sparse files.
Requires tar(1) in the guest.

Examples:
  lab copy agent.sh frederick:/usr/lib/ocf/resource.d/heartbeat/agent
  lab copy molly:/var/log/pacemaker .`)
  .argument('<path...>')
  .usage('[options] SOURCE... GUEST:TARGET\n       lab copy [options] GUEST:SOURCE... TARGET')
  .action((words: readonly string[], options: CommonCliOptions) => {
    const session = createTerminalSession(options);
    return withLabContext(session, async (context) => {
      const endpoints = parseCopyLocations(context.lab, words);
      assertRealGuests(context, 'lab copy', 'cannot transfer files');
      const sources = endpoints.slice(0, -1);
      const target = assertDefined(endpoints.at(-1), 'the target');
      // With multiple sources, the target must be a directory.
      const to = sources.length > 1 ? { ...target, path: `${target.path}/` } : target;
      const buildGuestArgv = (guest: HostName, argv: Argv) => context.hosts.argv(guest, argv, false);
      for (const guest of new Set(endpoints.flatMap((endpoint) => endpoint.guest ?? [])))
        void warnIfGuestUnresponsive(context, guest);
      await session.runInterruptibly(async () => {
        for (const source of sources) {
          const endLine = readProgressLine.begin(source.guest?.name ?? 'local');
          await copyFiles(source, to, buildGuestArgv, session.signal)
            .finally(endLine)
            .finally(() => assertNotInterrupted(session));
        }
      });
    });
  });
