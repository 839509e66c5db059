import { resolve } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { chosenClients, type ClientOptions, usersClients, withClientOptions } from '../clients/users-clients.ts';
import { openContext } from '../context.ts';
import { json, labCommand, type WhichLab } from '../options.ts';
import { sayEvent, type TimedEvent } from '../../report/events.ts';
import { record } from '../test-run/record.ts';
import { inherited, surroundingsOf } from '../test-run/surroundings.ts';
import { quorateView } from '../wait-for-view.ts';

/** lab prints an event only after this many milliseconds, because another guest may still send an earlier line. */
const lagMs = 500;

export const command = withClientOptions(
  labCommand(`
Prints a line for each change of a guest or a resource, until Ctrl-C. lab-report/watch/report.html shows the same as a
picture, with the logs of all guests and the answers of the clients. The page follows by itself.

Examples:
  lab watch
  lab watch --write ./write.sh --read ./read.sh`),
)
  .addOption(json())
  .action(async (options: WhichLab & ClientOptions & { readonly json?: boolean }) => {
    const which = inherited(options);
    const context = await openContext(which);
    const chosen = chosenClients(context.lab, options);
    // Fails if the lab has no cluster that runs.
    await quorateView(context);
    const recording = await record(context, 'watch', which.file);
    const clients =
      chosen &&
      (await usersClients(chosen, await surroundingsOf(context), recording.directory).catch(async (error: Error) => {
        await recording.end({ wrong: [error.message] });
        throw error;
      }));
    const draw = () => recording.draw({ isLive: true, clients: clients?.seen() });
    await draw();
    process.stderr.write(`The picture: ${pathToFileURL(resolve(recording.directory, 'report.html'))}\n`);

    const show = ({ at, ...event }: TimedEvent) =>
      options.json
        ? JSON.stringify({ at: new Date(at).toISOString(), ...event })
        : `${new Date(at).toLocaleTimeString('en-GB', clock)}  ${sayEvent(event)}`;
    const printed = new Set<string>();
    // The reader of the pipe has ended, as in `lab watch | head`.
    process.stdout.once('error', () => process.exit());
    for (;;) {
      const now = Date.now();
      for (const line of recording.events().flatMap((event) => (event.at < now - lagMs ? show(event) : []))) {
        if (!printed.has(line)) process.stdout.write(`${line}\n`);
        printed.add(line);
      }
      await draw();
      // A long log takes longer to draw. lab never uses more than a fifth of a processor for it.
      await setTimeout(Math.max(500, 4 * (Date.now() - now)));
    }
  });

const clock = { hour: '2-digit', minute: '2-digit', second: '2-digit', fractionalSecondDigits: 3 } as const;
