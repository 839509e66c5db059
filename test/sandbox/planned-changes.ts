import { parseLab } from '../../src/labs/parse-lab.ts';
import type { Change } from '../../src/model/change.ts';
import type { HostReader } from '../../src/model/host.ts';
import type { HostReaders, Step, Task } from '../../src/model/step.ts';
import { sandboxChapter } from '../../src/places/sandbox/host/steps.ts';

/** The two-guest lab that `sandboxSteps` provisions. */
export const sandboxLab = parseLab('name: box\nguests: {molly: {}, frederick: {}}', 'lab.yaml');

/** The default guest image, without extra layers. */
export const guestImages = [{ image: sandboxLab.image, system: undefined, bootFiles: [], layer: [] }];

const sandboxSteps = sandboxChapter({
  lab: sandboxLab,
  hostPackages: [],
  guestImages,
  dom0: { lab: sandboxLab, packages: [] },
}).steps as readonly Step<Task>[];

const formatChange = (change: Change) =>
  change.is === 'command' ? `${change.argv.join(' ')}${change.input ? `\n${change.input}` : ''}` : change.is;

/** Plans a step on a machine with the given files and returns one line per change. */
export async function planChanges(
  id: string,
  files: Readonly<Record<string, string>>,
  steps = sandboxSteps,
  modified: Readonly<Record<string, number>> = {},
): Promise<readonly string[]> {
  const host: Partial<HostReader> = {
    name: 'local',
    readFile: async (path) => (path in files ? Buffer.from(files[path] ?? '') : undefined),
    stat: async (path) =>
      path in files ? { kind: 'file', size: 1, allocated: 1, mode: 0o600, modified: modified[path] ?? 0 } : undefined,
    read: async (argv) => ({
      argv,
      code: 0,
      stdout: '4: eth0    inet 192.0.2.2/24 brd 192.0.2.255 scope global',
      stderr: '',
    }),
  };
  const step = steps.find((candidate) => [`sandbox.${id}`, `sandbox.${id}-host`].includes(candidate.id));
  if (!step) throw new Error(`unknown sandbox step: ${id}`);
  return (await step.plan({ host, on: () => host } as HostReaders)).map(formatChange);
}
