import { executeDryRun } from '../src/engine/scheduler.ts';
import { openLabContext } from '../src/labs/open.ts';
import type { Argv, FileReader, HostName, HostReader } from '../src/model/host.ts';
import { quoteArgv } from '../src/model/quote.ts';
import { buildUpChapters } from '../src/api/up-chapters.ts';
import * as scripts from '../src/hosts/scriptlets.ts';
import { places } from '../src/places/index.ts';

/*
 * Records what a no-op run reads on each host, and the simulator's responses.
 * The noop benchmark replays them through real SSH servers.
 * Usage: record LAB.YAML DIRECTORY
 */

interface HostRecording {
  /** Commands and their output. */
  readonly commands: { argv: Argv; code: number; stdout: string; stderr: string }[];
  /** The files that were read, in base64. Some, such as /proc/mounts, are not in the simulator's directory. */
  readonly files: { path: string; bytes: string }[];
  /** The disk images that were inspected. */
  readonly images: string[];
  /** The block devices that were found. The simulator's directory does not contain them. */
  readonly devices: string[];
  /** The same reads as shell commands, without duplicates. */
  reads: readonly string[];
}

const recorded = new Map<HostName, HostRecording & { readonly asked: scripts.Scriptlet<unknown>[] }>();

function createRecordingReader(host: HostReader): HostReader {
  const record = recorded.get(host.name) ?? { commands: [], files: [], images: [], devices: [], asked: [], reads: [] };
  recorded.set(host.name, record);
  const asked = <T>(scriptlet: scripts.Scriptlet<unknown>, answer: Promise<T>) => {
    record.asked.push(scriptlet);
    return answer;
  };
  const createImageReader = (image: string): FileReader => {
    if (!record.images.includes(image)) record.images.push(image);
    const disk = host.disk(image);
    return {
      readFile: (path) => asked(scripts.imageFileContentScriptlet(image, path), disk.readFile(path)),
      stat: (path) => asked(scripts.imageFileStatScriptlet(image, path), disk.stat(path)),
      digest: (path) => asked(scripts.imageFileDigestScriptlet(image, path), disk.digest(path)),
      list: (path) => asked(scripts.imageListingScriptlet(image, path), disk.list(path)),
    };
  };
  return {
    name: host.name,
    async read(argv) {
      record.asked.push({ text: quoteArgv(argv), read: () => undefined });
      const result = await host.read(argv);
      record.commands.push(result);
      return result;
    },
    async readFile(path) {
      const bytes = await asked(scripts.fileContentScriptlet(path), host.readFile(path));
      if (bytes) record.files.push({ path, bytes: Buffer.from(bytes).toString('base64') });
      return bytes;
    },
    async stat(path) {
      const stat = await asked(scripts.statScriptlet(path), host.stat(path));
      if (stat?.kind === 'block') record.devices.push(path);
      return stat;
    },
    digest: (path) => asked(scripts.fileDigestScriptlet(path), host.digest(path)),
    list: (path) => asked(scripts.directoryListingScriptlet(path), host.list(path)),
    disk: createImageReader,
  };
}

const [file, directory = ''] = process.argv.slice(2);
const context = await openLabContext({
  ...(file === undefined ? {} : { file }),
  host: `simulated:${directory}`,
  places,
});
const hosts = { ...context.hosts, host: (name: HostName) => createRecordingReader(context.hosts.host(name)) };
const summary = await executeDryRun({
  ...context,
  chapters: buildUpChapters(context),
  lab: context.lab.name,
  where: '',
  hosts: hosts as unknown as typeof context.hosts,
  evidenceStore: context.journal,
  emit: (event) => {
    if (event.event === 'step' && event.verdict !== 'met')
      console.error(event.id, event.verdict, event.failure?.message, JSON.stringify(event.changes).slice(0, 300));
  },
});
if (summary.changed + summary.later + summary.failed > 0) throw new Error('the simulated lab is not up to date');
for (const record of recorded.values()) record.reads = [...new Set(record.asked.map(({ text }) => text))];
const hostsOut = Object.fromEntries([...recorded].map(([name, { asked: _, ...rest }]) => [name, rest]));
process.stdout.write(
  JSON.stringify({
    lab: context.lab.name,
    hosts: hostsOut,
    addresses: Object.fromEntries(context.lab.guests.map(({ name, address }) => [name, address])),
    dom0: context.lab.firstHost.address,
  }),
);
