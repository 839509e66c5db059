import { accessSync, constants } from 'node:fs';
import { Command, CommanderError } from 'commander';
import { invalidInput, LabError, RunFailedError } from '../model/errors.ts';
import { handleOutputError } from './exit.ts';
import { readProgressLine } from './progress-line.ts';
import { installEscapeFilter } from './terminal.ts';
import { version } from '../util/version.ts';
import { advise, chainCommands, labCommand } from '../model/hint.ts';

type Entry = readonly [description: string, load: () => Promise<{ readonly command: Command }>];

/** All commands, grouped as in `lab --help`. Each command's module is loaded on demand. */
const groups: Readonly<Record<string, Readonly<Record<string, Entry>>>> = {
  Provisioning: {
    up: ['create the lab or bring it up to date', () => import('./commands/up.ts')],
    status: ['show host, guest, cluster and fencing status', () => import('./commands/status.ts')],
    ssh: ['open a shell or run a command in a guest', () => import('./commands/ssh.ts')],
    down: ['stop the cluster, then the guests', () => import('./commands/down.ts')],
    destroy: ['delete the lab, including its guests and disks', () => import('./commands/destroy.ts')],
    list: ['list your labs with their state, host and disk usage', () => import('./commands/list.ts')],
    init: ['create a lab from a template, or interactively', () => import('./commands/init.ts')],
  },
  'Fault injection and monitoring': {
    fault: ['inject, list or clear faults', () => import('./commands/fault.ts')],
    wait: ['wait for a healthy cluster, running resource or fenced node', () => import('./commands/wait.ts')],
    watch: ['follow cluster events in real time', () => import('./commands/watch.ts')],
    logs: ['print logs from all guests in chronological order', () => import('./commands/logs.ts')],
    forward: ['forward a local port to a guest or virtual IP', () => import('./commands/forward.ts')],
    snapshot: ['save and restore snapshots of all guests', () => import('./commands/snapshot.ts')],
  },
  Testing: {
    check: ['test failover with the built-in scenarios', () => import('./commands/check.ts')],
    test: ['run your tests, each on a fresh cluster', () => import('./commands/test.ts')],
    'fence-test': [
      'verify that fencing works, optionally by fencing a guest',
      () => import('./commands/fence-test.ts'),
    ],
    doctor: ['diagnose and fix fencing problems', () => import('./commands/doctor.ts')],
  },
  'Other commands': {
    copy: ['copy files to or from a guest', () => import('./commands/copy.ts')],
    console: ['attach to a guest console (Ctrl-] to detach)', () => import('./commands/console.ts')],
    'ssh-config': ['print an SSH client configuration for the guests', () => import('./commands/ssh-config.ts')],
    inventory: ['print an Ansible inventory of the guests', () => import('./commands/inventory.ts')],
    move: ['live-migrate a guest to another host in the lab', () => import('./commands/move.ts')],
    sandbox: ['manage the sandbox that hosts the guests', () => import('./commands/sandbox.ts')],
    prune: ['remove unused images from the cache', () => import('./commands/prune.ts')],
    disconnect: ['close the persistent SSH connection to the host', () => import('./commands/disconnect.ts')],
    rewrite: ['print an edited copy of a Xen domain config or libvirt XML', () => import('./commands/rewrite.ts')],
    schema: ['print the JSON Schema for lab.yaml', () => import('./commands/schema.ts')],
    completion: ['print a shell completion script', () => import('./commands/completion.ts')],
  },
};

/** Other tools' command names, keyed by the lab equivalent. Spelling alone would suggest `destroy` for `deploy`. */
const commandSynonyms = {
  up: ['start', 'deploy', 'create', 'apply', 'provision', 'launch', 'boot', 'build', 'resume'],
  'up --dry-run': ['plan', 'validate'],
  down: ['stop', 'halt', 'shutdown', 'poweroff', 'suspend'],
  'down && up': ['restart', 'reload', 'reboot'],
  destroy: ['delete', 'remove', 'rm', 'teardown'],
  'ssh GUEST': ['shell', 'login', 'connect'],
  'ssh GUEST -- COMMAND': ['exec', 'run'],
  status: ['ps', 'info', 'inspect', 'show'],
  list: ['ls'],
  copy: ['cp', 'scp', 'upload'],
};

/** @throws InvalidInputError if `word` is another tool's name for a lab command */
function rejectSynonym(word = ''): void {
  const [suggestion] = Object.entries(commandSynonyms).find(([, words]) => words.includes(word)) ?? [];
  if (suggestion === undefined) return;
  const commands = suggestion.split(' && ').map((words) => labCommand(...words.split(' ')));
  throw invalidInput(word, 'unknown command', advise('did you mean: ', chainCommands(...commands)));
}

const helpIntro = `lab is a provisioning orchestrator for fenced high-availability clusters.
It builds them from VMs or containers, injects faults and verifies failover.
`;

const help = `
Examples:
  lab up                         create the lab (by default, two VMs)
  lab up --hypervisor container  use containers, which start faster
  lab up --dry-run               show the plan without applying it
  lab up --cookbook              simulate the VM cluster cookbook's Xen lab
  lab ssh molly -- crm_mon -1    run a command in a guest
  lab check                      verify that each resource fails over
  lab fault --help               show help for a command

Exit codes:
  0  success, or nothing to do              3  test cluster failed to start
  1  step or test failed, or no lab found   4  lab is locked by another run
  2  invalid input; no changes were made    5  drift (--detailed-exitcode)
                                          130  interrupted; rerun to resume`;

/**
 * Builds the root `lab` command.
 * @param isNeeded - whether to load a command's module; other commands are stubs with only a name and description
 */
export async function buildCliProgram(isNeeded: (name: string) => boolean): Promise<Command> {
  const lab = new Command('lab')
    .usage('[command]')
    .version(version)
    .showSuggestionAfterError()
    .configureHelp({ subcommandTerm: (command) => command.name() })
    .addHelpText('before', helpIntro)
    .addHelpText('after', help);
  for (const [group, commands] of Object.entries(groups)) {
    lab.commandsGroup(`${group}:`);
    for (const [name, [description, load]] of Object.entries(commands)) {
      const command = isNeeded(name) ? (await load()).command : new Command();
      lab.addCommand(command.name(name).description(description));
    }
  }
  // Without this line, `help` would get a group of its own.
  lab.helpCommand('help [command]', 'show help for a command');
  return lab;
}

/** Runs the command line. The commands set `process.exitCode`. */
export async function main(argv: readonly string[]): Promise<void> {
  // File modes must not depend on the user's umask. Secrets are given explicit modes.
  process.umask(0o022);
  // Each child process adds a signal listener, and by default Node warns above ten.
  process.setMaxListeners(0);
  // After su(1), TMPDIR may still point to another user's directory (pam_tmpdir). Fall back to /tmp.
  if (process.env.TMPDIR && !isWritable(process.env.TMPDIR)) delete process.env.TMPDIR;
  // CI services expand an undefined setting to an empty string.
  for (const [name, value] of Object.entries(process.env))
    if (name.startsWith('LAB_') && value === '') Reflect.deleteProperty(process.env, name);
  // Users may delete a project and then look for its lab, but programs cannot start in a deleted directory.
  if (!hasWorkingDirectory()) process.chdir('/');
  for (const stream of [process.stdout, process.stderr]) {
    stream.on('error', handleOutputError);
    installEscapeFilter(stream);
    readProgressLine.eraseBeforeWrites(stream);
  }
  // The command name is among these arguments: `lab up`, `lab help up` or `lab completion words -- up`.
  const lab = await buildCliProgram((name) => argv.slice(2, 6).includes(name));
  configureCommand(lab);
  try {
    rejectSynonym(argv[2]);
    await lab.parseAsync(argv);
  } catch (error) {
    readProgressLine.hide(true);
    if (error instanceof CommanderError) process.exitCode = error.exitCode === 0 ? 0 : 2;
    else if (error instanceof LabError) {
      // The run summary has already reported the failed steps.
      if (!(error instanceof RunFailedError)) await printError(error);
      process.exitCode = error.exitCode;
    } else throw error;
  }
}

async function printError(error: LabError): Promise<void> {
  // Imported lazily, because `lab --help` does not need it.
  const { printMessage } = await import('./layout.ts');
  printMessage(error.explain());
}

function hasWorkingDirectory(): boolean {
  try {
    process.cwd();
    return true;
  } catch {
    return false; // getcwd(3) failed.
  }
}

function isWritable(directory: string): boolean {
  try {
    accessSync(directory, constants.W_OK | constants.X_OK);
    return true;
  } catch {
    return false; // access(2) failed.
  }
}

/**
 * Recursively adds `--debug` and makes Commander throw instead of exiting. Commander would exit with 1 on a usage
 * error, whereas lab uses 2.
 */
function configureCommand(command: Command): void {
  command.exitOverride();
  if (command.commands.length === 0)
    command.option('--debug', 'log every command run on a host (set LAB_DEBUG=FILE to log to a file)');
  command.commands.forEach(configureCommand);
}
