import { type Guest, guestNamed, type Lab } from '../../config/lab.ts';
import { badInput } from '../../model/errors.ts';
import { withContext } from '../../context/context.ts';
import { handOver, tellIfSilent } from '../guests.ts';
import { labCommand, type LabFlags } from '../options.ts';
import { writeSshConfig } from '../../api/ssh-config.ts';
import { sessionFor } from '../session.ts';

export const command = labCommand(`
Copies files and whole directories with scp(1), and keeps modes and times.

Examples:
  lab copy agent.sh frederick:/usr/lib/ocf/resource.d/heartbeat/agent
  lab copy molly:/var/log/pacemaker .`)
  .argument('<path...>')
  .usage('[options] SOURCE... GUEST:TARGET\n       lab copy [options] GUEST:SOURCE... TARGET')
  .action((paths: readonly string[], options: LabFlags) =>
    withContext(sessionFor(options), async (context) => {
      const guests = guestsIn(context.lab, paths);
      const { path } = await writeSshConfig(context);
      for (const guest of guests) void tellIfSilent(context, guest);
      process.exitCode = await handOver(['scp', '-F', path, '-r', '-p', '--', ...paths]);
    }),
  );

/**
 * The guests that the paths name.
 * @throws BadInput if a path names another host, because scp would connect to it, or if no path names a guest
 */
function guestsIn(lab: Lab, paths: readonly string[]): readonly Guest[] {
  const names = new Set(paths.flatMap((path) => /^([^/:]+):/.exec(path)?.[1] ?? []));
  const guests = [...names].map((name) => guestNamed(lab, name));
  if (paths.length > 1 && guests.length > 0) return guests;
  throw badInput('lab copy', `found ${paths.join(' ')}, expected SOURCE... GUEST:TARGET or GUEST:SOURCE... TARGET`);
}
