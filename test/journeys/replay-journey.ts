import { cpSync, existsSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { rootCertificates } from 'node:tls';
import { execa } from 'execa';
import type { ExpectStatic } from 'vitest';
import { quoteArgv } from '../../src/model/quote.ts';
import { hasHardwareKvm } from '../real/hardware-kvm.ts';
import { bootMachine, loginArgs } from '../real/machine.ts';
import { type Journey, renderTurn } from './journey.ts';
import { adaptToKvm, maskScreen } from './masks.ts';
import { readCodeBlocks, docPages } from './doc-blocks.ts';
import { openTerminal, bashPrompts, terminalSize } from './terminal.ts';

/* Journeys run as Ada, an unprivileged user on a fresh, minimal Debian with Node and a clone of lab. */

export type JourneyMachine = Pick<Awaited<ReturnType<typeof bootMachine>>, 'systemd' | 'home' | 'root'>;

const home = '/home/Ada Lovelace';

/** Returns the directory of the npm package that comes with this Node. */
export const findNpmDirectory = async (): Promise<string> =>
  dirname(dirname(realpathSync((await execa('sh', ['-c', 'command -v npm'])).stdout)));

/** The machine has its own device node, so neither command affects this host's /dev/kvm. */
const setUpKvm = hasHardwareKvm ? 'chmod 666 /dev/kvm' : '[ ! -e /dev/kvm ] || { umount /dev/kvm && rm /dev/kvm; }';

/** Ada has sudo, but only hints may use it. */
const prepareScript = `set -e
rm -f /usr/local/bin/lab
${setUpKvm}
ln -s /home/npm/bin/npm-cli.js /usr/local/bin/npm
ln -s /home/npm/bin/npx-cli.js /usr/local/bin/npx
printf 'Defaults !fqdn\\nada ALL=(ALL) NOPASSWD: ALL\\n' > /etc/sudoers.d/ada
echo 'DPkg::Lock::Timeout "600";' > /etc/apt/apt.conf.d/99journeys
chown -R ada: "${home}"`;

/** Copies the repository into ~/lab and the documentation's code blocks into ~/blocks. */
export async function copyRepository(machine: JourneyMachine): Promise<void> {
  const userHome = join(machine.home, 'Ada Lovelace');
  const { stdout } = await execa('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard']);
  for (const file of stdout.split('\0').filter(existsSync)) cpSync(file, join(userHome, 'lab', file));
  mkdirSync(join(userHome, 'blocks'), { recursive: true });
  for (const { file, text } of docPages.flatMap(readCodeBlocks)) writeFileSync(join(userHome, 'blocks', file), text);
}

/** Boots Ada's machine, with this machine's npm registry settings. */
export async function bootJourneyMachine(release = 'bookworm') {
  const machine = await bootMachine(release);
  await copyRepository(machine);
  cpSync(await findNpmDirectory(), join(machine.home, 'npm'), { recursive: true });
  const { NODE_EXTRA_CA_CERTS: extra } = process.env;
  const certificates = [...rootCertificates, extra ? readFileSync(extra, 'utf8') : ''];
  writeFileSync(join(machine.home, 'certificates.pem'), certificates.join('\n'));
  const { stdout: registry } = await execa('npm', ['config', 'get', 'registry']);
  const npmrc = `registry=${registry}\ncafile=/home/certificates.pem\nupdate-notifier=false\nfund=false\n`;
  writeFileSync(join(machine.home, 'Ada Lovelace/.npmrc'), npmrc);
  writeFileSync(join(machine.home, 'prompts'), `${bashPrompts}\n`);
  const { exitCode, all } = await machine.root(prepareScript);
  if (exitCode !== 0) throw new Error(all);
  return machine;
}

/** Installs this clone's build, leaving the machine set up as after the `first-hour` journey. */
export async function installLab(machine: JourneyMachine): Promise<void> {
  for (const built of ['dist', 'node_modules/zx'])
    cpSync(built, join(machine.home, 'Ada Lovelace/lab', built), { recursive: true });
  const { exitCode, all } = await machine.root(`set -e
    apt-get update
    apt-get install --yes --no-install-recommends mmdebstrap slirp4netns iproute2 procps openssh-client netbase uidmap
    mkdir -p "${home}/.local/bin"
    ln -s ../../lab/dist/lab.js "${home}/.local/bin/lab"
    chown -R ada: "${home}"`);
  if (exitCode !== 0) throw new Error(all);
}

/**
 * Logs Ada in. `first-hour` and `machines` run in her home directory. Every other journey has separate working and
 * state directories, because journeys run in parallel with the default lab name.
 */
export function logIn({ systemd }: JourneyMachine, name: string) {
  const enterDirectory = `mkdir ${name} && cd ${name} && export XDG_STATE_HOME="$PWD/.state" &&`;
  const script = `${['first-hour', 'machines'].includes(name) ? '' : enterDirectory} exec bash --rcfile /home/prompts`;
  const login = [...loginArgs, '--setenv=LANG=C.UTF-8'];
  const shell = quoteArgv(['systemd-run', '--quiet', '--pty', '--collect', ...login, 'sh', '-lc', script]);
  const environment = ['PATH=/usr/sbin:/usr/bin:/sbin:/bin', 'TERM=xterm-256color'];
  return openTerminal(['nsenter', '--target', systemd, '--all', 'env', '-i', ...environment, 'sh', '-c', shell]);
}

/**
 * Runs a journey's commands and renders the journey with the actual output.
 * @throws Error at the first unexpected exit code or missing output, since later commands would fail too
 */
async function replayJourney(machine: JourneyMachine, { name, turns }: Journey): Promise<string> {
  const terminal = await logIn(machine, name);
  const transcript: string[] = [];
  try {
    for (const turn of turns) {
      const startedAt = performance.now();
      const { screen, exitCode } = await terminal.type(turn, 2_400_000);
      const seconds = (performance.now() - startedAt) / 1000;
      if (seconds >= 5) process.stdout.write(`  ${name}: ${turn.command}: ${seconds.toFixed(0)} s\n`);
      if (exitCode !== turn.exitCode)
        throw new Error(`${turn.command} exited with ${exitCode}:\n${screen.slice(-6000)}`);
      if (turn.shows?.test(screen) === false)
        throw new Error(`${turn.command}: output does not match ${turn.shows}:\n${screen.slice(-6000)}`);
      transcript.push(renderTurn({ ...turn, screen: turn.shows ? '' : maskScreen(screen) }, terminalSize.cols));
    }
  } finally {
    terminal.close();
  }
  return `${transcript.join('\n\n')}\n`;
}

/**
 * Replays a journey and compares the output with its recording.
 * @param expect - the `expect` from the test context
 */
export async function expectScreens(machine: JourneyMachine, journey: Journey, expect: ExpectStatic): Promise<void> {
  const transcript = await replayJourney(machine, journey);
  if (hasHardwareKvm && journey.guests === 'machines')
    expect(transcript).toBe(adaptToKvm(readFileSync(journey.path, 'utf8')));
  else await expect(transcript).toMatchFileSnapshot(resolve(journey.path));
}
