import { Command } from 'commander';
import type { CommonRunOptions } from '../../api/run-chapters.ts';
import {
  destroySandbox,
  stopSandbox,
  readSandboxStatus,
  startSandbox,
  withSandboxContext,
} from '../../places/sandbox/commands.ts';
import { runRemoteShell, addTtyOptions } from '../remote-shell.ts';
import { createFullPlanOption, createJsonOption, type CommonCliOptions, addLabSubcommand } from '../options.ts';
import { createTerminalSession } from '../session.ts';

export const command = new Command();

addLabSubcommand(command, 'up', 'build and start the sandbox host')
  .option('--dry-run', 'show the plan without applying it')
  .addOption(createFullPlanOption())
  .addOption(createJsonOption())
  .action((options: CommonCliOptions & CommonRunOptions) =>
    startSandbox(createTerminalSession({ ...options, mayBeNew: true }), options),
  );

addLabSubcommand(command, 'down', 'stop the guests, then the sandbox host')
  .addOption(createJsonOption())
  .action((options: CommonCliOptions) => stopSandbox(createTerminalSession(options)));

addTtyOptions(addLabSubcommand(command, 'ssh', 'open a shell or run a command on the sandbox host'))
  .argument('[command...]')
  .action(async (words: readonly string[], options: CommonCliOptions & { readonly tty?: boolean }) => {
    process.exitCode = await withSandboxContext(createTerminalSession(options), ({ hosts, lab }) =>
      runRemoteShell(hosts, lab.firstHost.name, words, options.tty),
    );
  });

addLabSubcommand(command, 'destroy', 'delete the sandbox and all its guests, but keep cached images')
  .option('-y, --yes', 'do not prompt for confirmation')
  .addOption(createJsonOption())
  .action((options: CommonCliOptions & CommonRunOptions) => destroySandbox(createTerminalSession(options), options));

addLabSubcommand(command, 'status', 'show sandbox status and paths (exit code 1 if the sandbox is not running)')
  .addOption(createJsonOption())
  .action(async (options: CommonCliOptions) => {
    const status = await readSandboxStatus(createTerminalSession(options));
    const lines = Object.entries(status).map(([key, value]) => `${key.padEnd(8)} ${String(value)}\n`);
    process.stdout.write(options.json ? `${JSON.stringify(status)}\n` : lines.join(''));
    process.exitCode = status.running ? 0 : 1;
  });
