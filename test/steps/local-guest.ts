import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { applyChange } from '../../src/engine/apply.ts';
import { expandChanges } from '../../src/engine/expand.ts';
import { localChannel } from '../../src/hosts/channel.ts';
import { ShellHost } from '../../src/hosts/shell-host.ts';
import { assertDefined } from '../../src/util/assert-defined.ts';
import type { Change } from '../../src/model/change.ts';
import type { Argv, Host } from '../../src/model/host.ts';
import type { Task } from '../../src/model/step.ts';
import { ensureGuestSetup } from '../../src/steps/guest-setup.ts';
import { ensureMountsCopied } from '../../src/steps/mounts/copied-mounts.ts';

/** Creates a guest rooted at `root` and backed by this machine's real programs. */
export function createLocalGuest(root: string): Host {
  const shell = new ShellHost('molly', () => Promise.resolve(localChannel));
  shell.trustsOtherUsers = true;
  onTestFinished(() => shell.close());
  const toLocalPath = (word: string) => (word.startsWith('/') ? root + word : word);
  // sync(1) would wait for every disk on this machine.
  const getArgv = ([program, ...args]: Argv): Argv => [
    program,
    ...args.map((arg) => toLocalPath(arg).replace(/\bsync$/, ':')),
  ];
  return {
    name: 'molly',
    disk: (image) => shell.disk(image),
    list: (path) => shell.list(toLocalPath(path)),
    stat: (path) => shell.stat(toLocalPath(path)),
    digest: (path) => shell.digest(toLocalPath(path)),
    readFile: (path) => shell.readFile(toLocalPath(path)),
    writeFile: (path, ...rest) => shell.writeFile(toLocalPath(path), ...rest),
    run: (argv, options) => shell.run(argv[0] === 'mount' ? ['true'] : getArgv(argv), options),
    async read(argv) {
      const result = await shell.read(getArgv(argv));
      return { ...result, stdout: result.stdout.replaceAll(root, '') };
    },
  };
}

/** Creates a project in `here` and a guest in `guest`. */
export function createLocalGuestFixture(yaml: string) {
  const directory = fs.mkdtempSync(join(tmpdir(), 'lab-trees-'));
  onTestFinished(() => fs.rmSync(directory, { recursive: true }));
  const host = createLocalGuest(join(directory, 'guest'));
  const path = (name: string) => join(directory, name);
  function createStep(): Task {
    const { guests, mounts } = parseLab(`guests: {molly: {}}\n${yaml}`, path('here/lab.yaml'));
    return mounts.length > 0
      ? ensureMountsCopied('molly', mounts)
      : ensureGuestSetup('', assertDefined(guests[0]?.setup, 'the setup'));
  }
  const plan = () => createStep().plan({ host, on: () => host });
  async function apply(changes: readonly Change[]): Promise<void> {
    for (const change of expandChanges(changes)) await applyChange(change, host, () => {});
  }
  return {
    path,
    plan,
    setYaml: (text: string) => void (yaml = text),
    read: (name: string) => fs.readFileSync(path(name), 'utf8'),
    write: (name: string, content: string | Uint8Array, mode = 0o644) => {
      fs.mkdirSync(dirname(path(name)), { recursive: true });
      fs.writeFileSync(path(name), content);
      fs.chmodSync(path(name), mode);
    },
    /** Applies the pending changes as the engine does, or only the first `count`, as if lab had been killed. */
    up: async (count = Infinity): Promise<readonly Change[]> => {
      const changes = await plan();
      await apply(changes.slice(0, count)).catch(async (error: unknown) => {
        await apply(createStep().cleanUp ?? []);
        throw error;
      });
      return changes;
    },
  };
}
