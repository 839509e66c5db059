import { afterAll, beforeAll, expect, test } from 'vitest';
import { listBlockCommands, readCodeBlocks } from './doc-blocks.ts';
import { bootJourneyMachine, logIn } from './replay-journey.ts';

/*
 * Types the documentation's commands as Ada, on a Debian 13 that has neither Node nor any image. Prints how long
 * each one takes.
 */

/** A local archive with the layout of the official Node tarball, because tests must not contact nodejs.org. */
const nodeArchive = '/home/node.tar.gz';
const moveNodeIntoArchiveScript = `set -e
cd "$(mktemp -d)"
mkdir -p node/bin node/lib/node_modules
cp /usr/local/bin/node node/bin
mv /home/npm node/lib/node_modules
for name in npm npx; do ln -s "../lib/node_modules/npm/bin/$name-cli.js" "node/bin/$name"; done
tar -czf ${nodeArchive} node
cd /usr/local/bin
umount node
rm node npm npx
dpkg --purge libatomic1`;

let machine: Awaited<ReturnType<typeof bootJourneyMachine>>;
let terminal: Awaited<ReturnType<typeof logIn>>;

beforeAll(async () => {
  machine = await bootJourneyMachine('trixie');
  const { exitCode, all } = await machine.root(moveNodeIntoArchiveScript);
  expect(exitCode, all).toBe(0);
  terminal = await logIn(machine, 'first-hour');
});
afterAll(async () => {
  terminal.close();
  await machine.end();
});

/** Finds the page's first code block that contains `text`, and returns its commands. */
function findCommands(page: string, text: string): readonly string[] {
  const block = readCodeBlocks(page).find((candidate) => candidate.text.includes(text));
  if (!block) throw new Error(`no code block in ${page} contains ${text}`);
  return listBlockCommands(block);
}

/** Types commands that must succeed, and returns the output of the last one. */
async function type(...commands: readonly string[]): Promise<string> {
  let output = '';
  for (const command of commands) {
    const startedAt = performance.now();
    const answers = command.includes('apt-get install') ? [{ at: 'Do you want to continue?', keys: 'y\r' }] : [];
    const { screen, exitCode } = await terminal.type({ command, answers }, 2_400_000);
    process.stdout.write(`  ${command.slice(0, 60)}: ${((performance.now() - startedAt) / 1000).toFixed(0)} s\n`);
    expect(exitCode, screen.slice(-6000)).toBe(0);
    output = screen;
  }
  return output;
}

test('one command as root and the rest of README lead to a verdict', async () => {
  await type('! command -v node');

  const install = findCommands('docs/guides/install.md', 'nodejs');
  await type(...install.map((command) => command.replace(/https:\/\/nodejs\.org\S+/, `file://${nodeArchive}`)));
  await type('cd lab', 'npm ci');
  const screen = await type(...findCommands('README.md', 'lab check'));

  expect(screen).toMatch(/passed +fails over when node1 loses power +[\d.]+ s +\d+ of \d+/);
});

test('uninstalling leaves nothing that the user cannot delete', async () => {
  await type('cd ~/lab', ...findCommands('docs/guides/install.md', '--prefix ~/.local .'), 'test -e ~/.local/bin/lab');

  const commands = findCommands('docs/guides/install.md', 'npm uninstall');
  await type(
    ...commands.map((command) => command.replace('NAME', 'web').replace(/^lab (destroy|prune).*/, '$& --yes')),
  );

  await type('test ! -e ~/.local/bin/lab', 'rm -rf ~/.cache/lab ~/.local/state/lab ~/web');
});
