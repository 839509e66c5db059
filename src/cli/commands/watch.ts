import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { ClientOptions } from '../../experiment/clients/client-options.ts';
import { watchCluster } from '../../experiment/watch/watch.ts';
import { describeClusterEvent, type TimedClusterEvent } from '../../experiment/history/events.ts';
import { createJsonOption, createLabCliCommand, type CommonCliOptions, addClientOptions } from '../options.ts';
import { createTerminalSession } from '../session.ts';
import { createStdoutClosedSignal } from '../exit.ts';

export const command = addClientOptions(
  createLabCliCommand(`
Prints guest and resource state changes until you press Ctrl-C. Open lab-report/watch/report.html to
see them on a live timeline, together with the guests' logs and the clients' results.

Examples:
  lab watch
  lab watch --write ./write.sh --read ./read.sh`),
)
  .addOption(createJsonOption())
  .action((options: CommonCliOptions & ClientOptions) => {
    const session = createTerminalSession(options);
    const format = ({ at, ...event }: TimedClusterEvent) =>
      options.json
        ? JSON.stringify({ at: new Date(at).toISOString(), ...event })
        : `${new Date(at).toLocaleTimeString('en-GB', timeFormat)}  ${describeClusterEvent(event)}`;
    const onChange = (event: TimedClusterEvent) => process.stdout.write(`${format(event)}\n`);
    const onReportReady = (directory: string) =>
      process.stderr.write(`Report: ${pathToFileURL(resolve(directory, 'report.html')).href}\n`);
    createStdoutClosedSignal().addEventListener('abort', () => process.exit());
    return session.runInterruptibly(() => watchCluster(session, options, { onChange, onReportReady }));
  });

const timeFormat = { hour: '2-digit', minute: '2-digit', second: '2-digit', fractionalSecondDigits: 3 } as const;
