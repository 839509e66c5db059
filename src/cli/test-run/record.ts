import { existsSync, readFileSync } from 'node:fs';
import { rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { version } from '../version.ts';
import { driversFor } from '../../drivers/index.ts';
import { nodesOnly } from '../../lab/nodes.ts';
import type { Argv, HostName } from '../../model/host.ts';
import type { Context } from '../context.ts';
import { dataOf, type Ended, timeline } from '../../report/data.ts';
import { eventsAtBegin, eventsIn } from '../../report/events.ts';
import { FollowedLogs } from './follow-logs.ts';
import type { Entry } from './journal.ts';
import { page } from '../../report/page.ts';
import { newReport, writeIndex } from '../../report/reports.ts';
import { withoutSecrets } from '../../report/without-secrets.ts';

export type Recording = Awaited<ReturnType<typeof record>>;

/** Prints the distribution, the kernel and the cluster software of a guest. */
const versionsScript =
  '. /etc/os-release; echo "$PRETTY_NAME"; uname -sr; corosync -v | head -1; pacemakerd --version | head -1';

/** The output of `versionsScript` for each cluster. All tests of a cluster begin with the same software, so one login is enough. */
const knownVersions = new WeakMap<Context['hosts'], string | undefined>();

/** How long a guest may take to answer, in milliseconds. The test may have left it off. */
const timeoutMs = 5000;

/**
 * Begins to follow the logs of a lab. Call it before the test begins.
 * @param name the name of the report
 * @param file the path of lab.yaml
 * @param calls a file that will contain the commands that the test calls (surroundings.ts)
 */
export async function record({ lab, hosts }: Context, name: string, file?: string, calls?: string) {
  const directory = newReport(name);
  const { view, eventIn } = driversFor(lab).cluster;
  const guests = lab.guests.map(({ name }) => name);
  const now = Date.now();
  const followed = [
    ...lab.hosts.map(({ name }) => new FollowedLogs(hosts, name, now, ['--unit=fence_*', '--unit=lab-fault-*'])),
    ...guests.map((name) => new FollowedLogs(hosts, name, now)),
  ];
  const read = async (name: HostName, ...argv: Argv) => (await hosts.host(name).run(argv, { timeoutMs })).stdout;
  // This read needs no new login, because the shell for reads is open.
  const cibOf = (name: HostName) =>
    Promise.race([
      hosts
        .host(name)
        .read(['cibadmin', '--query'])
        .then(
          ({ stdout }) => stdout,
          () => '',
        ),
      setTimeout(timeoutMs, '', { ref: false }),
    ]);
  // Read all nodes and use the first answer, because some nodes may be off. If none answers, the report lacks this part.
  const ofAnyNode = <T>(ask: (node: HostName) => Promise<T | undefined>) =>
    Promise.any(
      nodesOnly(lab).guests.map(async ({ name }) => (await ask(name)) ?? Promise.reject(new Error('no answer'))),
    ).catch(() => undefined);
  const [atBegin, versions = ''] = await Promise.all([
    ofAnyNode(async (node) => view?.(hosts.host(node))),
    knownVersions.get(hosts) ?? ofAnyNode((node) => read(node, 'sh', '-c', versionsScript)),
    calls !== undefined && rm(calls, { force: true }),
  ]);
  knownVersions.set(hosts, versions || undefined);
  const began = Date.now();

  const journals = () => followed.flatMap(({ journal }) => journal).sort((a, b) => a.at - b.at);

  /** Ends the recording, and writes the whole report. */
  async function end(test: Partial<Ended>): Promise<void> {
    // The time that lab needs for the report does not count.
    const ms = Date.now() - began;
    const write = async (name: string, text: string) =>
      text !== '' && writeFile(join(directory, name), withoutSecrets(text));
    const files = lab.guests.flatMap(({ name, host }) => {
      const consoles = lab.hosts.find((one) => one.name === host)?.consoles;
      return [
        [`${name}-cib.xml`, cibOf(name)],
        [`${name}-console.log`, read(host, 'tail', '-n', '+1', `${consoles}/guest-${name}.log`)],
      ] as const;
    });
    await Promise.all([
      ...followed.map((logs) => logs.stop()),
      ...files.map(async ([name, text]) => write(name, await text.catch((error: Error) => `${error.message}\n`))),
    ]);
    for (const { host, clusterLog } of followed)
      await write(`${host}-cluster.log`, [...clusterLog].map((line) => `${line}\n`).join(''));
    await draw({ ms, ...test });
  }

  /** Writes the picture of what happened until now. */
  async function draw(known: Partial<Ended>): Promise<void> {
    const test = { began, ms: Date.now() - began, output: [], command: '', wrong: [], ...known };
    const recorded = {
      name,
      guests,
      versions: [`lab ${version}`, ...versions.trim().split('\n')],
      labFile: file !== undefined && existsSync(file) ? withoutSecrets(readFileSync(file, 'utf8')) : '',
      atBegin,
      calls: calls !== undefined && existsSync(calls) ? callsIn(readFileSync(calls, 'utf8')) : [],
      journals: journals(),
    };
    const data = dataOf(test, recorded, eventIn);
    const files = { 'timeline.log': timeline(data), 'report.html': page(data), 'data.json': JSON.stringify(data) };
    // A browser or another test may read these files now. So each of them appears only when it is complete.
    for (const [name, text] of Object.entries(files)) {
      await writeFile(join(directory, `${name}.new`), text);
      await rename(join(directory, `${name}.new`), join(directory, name));
    }
    writeIndex();
  }

  /** The changes of guests and resources until now. Their times are in milliseconds since 1970. */
  const events = () => eventsIn(journals(), eventsAtBegin(guests, atBegin), eventIn);
  return { directory, began, events, draw, end };
}

/** The commands that a test called, from the file that the scripts in its PATH write. */
const callsIn = (text: string): readonly Entry[] =>
  [...text.matchAll(/^(\d+\.\d+) (.*)$/gm)].map(([, seconds, command = '']) => {
    return { at: 1000 * Number(seconds), from: 'lab', text: command };
  });
