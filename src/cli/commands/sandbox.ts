import { rm, rmdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { Command } from 'commander';
import { down } from '../../../recipes/more/down.ts';
import { badInput, ifReachable } from '../../model/errors.ts';
import { mustRun } from '../../model/must-run.ts';
import { runningPid } from '../../sandbox/running-pid.ts';
import type { BoxPaths } from '../../sandbox/box/paths.ts';
import { boxesStopped, sandboxDestroyed } from '../../sandbox/box/stop.ts';
import { type Context, openContext, type Opening } from '../context.ts';
import { shellOn } from '../guests.ts';
import { json, subcommand } from '../options.ts';
import { answersPath, askForOutsideFiles } from '../outside-files.ts';
import { type RunChoices, runChapters } from '../run.ts';
import { sshDirectory } from '../ssh-config.ts';
import { showHosts } from '../where.ts';

type InSandbox = Context & { readonly sandbox: BoxPaths };

/** @throws BadInput if lab makes no host for this lab */
async function open(options: RunChoices, opening?: Opening): Promise<InSandbox> {
  const context = await openContext(options, opening);
  const { lab, sandbox } = context;
  if (sandbox) return { ...context, sandbox };
  throw badInput(
    'lab sandbox',
    `found the host ${showHosts(lab)}, which lab did not make`,
    'to use a sandbox: --host sandbox',
  );
}

export const command = new Command();

subcommand(command, 'up', 'build and start the host')
  .option('--dry-run', 'print what would be done, change nothing')
  .addOption(json())
  .action(async (options: RunChoices) => {
    const context = await open(options, { builds: !options.dryRun });
    await askForOutsideFiles(context, options);
    process.exitCode = await runChapters(context, context.chapters(['sandbox']), options, 'lab sandbox up');
  });

subcommand(command, 'down', 'stop the guests, then the host')
  .addOption(json())
  .action(async (options: RunChoices) => {
    const context = await open(options);
    const { lab, hosts, sandbox } = context;
    const running = (await runningPid(hosts.host(sandbox.machine.name), sandbox)) !== undefined;
    const guests = running ? [down(lab)] : [];
    const off = { ...boxesStopped(lab), after: guests.flatMap(({ nodes }) => nodes) };
    const chapters = [...guests, { id: 'sandbox', title: 'Stop the sandbox', nodes: [off] }];
    process.exitCode = await runChapters(context, chapters, options, 'lab sandbox down');
  });

subcommand(command, 'ssh', 'open a shell on the host, or run one command')
  .argument('[command...]')
  .action(async (words: readonly string[], options: RunChoices) => {
    const context = await open(options);
    process.exitCode = await shellOn(context.hosts, context.lab.firstHost.name, words);
  });

subcommand(command, 'destroy', 'delete the sandbox with all its guests; downloaded images stay')
  .addOption(json())
  .action(async (options: RunChoices) => {
    process.exitCode = await destroySandbox(await open(options, { destroys: true }), options, 'lab sandbox destroy');
  });

subcommand(command, 'status', 'tell whether it runs (exit code 0, else 1), and where its files are')
  .addOption(json())
  .action(async (options: RunChoices) => {
    const { lab, hosts, sandbox } = await open(options);
    const { state, serial, cache } = sandbox;
    const pid = await runningPid(hosts.host(sandbox.machine.name), sandbox);
    const host = hosts.host(lab.firstHost.name);
    const uname = pid === undefined ? undefined : await ifReachable(() => host.read(['uname', '-n']));
    const whileRunning = pid !== undefined && { pid, answers: uname?.code === 0 };
    const info = { lab: lab.name, running: pid !== undefined, ...whileRunning, state, serial, cache };
    const text = Object.entries(info).map(([key, value]) => `${key.padEnd(8)} ${value}\n`);
    process.stdout.write(options.json ? `${JSON.stringify(info)}\n` : text.join(''));
    process.exitCode = info.running ? 0 : 1;
  });

/** Deletes a sandbox, and what lab remembers of it on this machine. @returns the exit code */
export async function destroySandbox(context: InSandbox, options: RunChoices, resume: string): Promise<number> {
  const { journal, lock, lab, maker, hosts, sandbox } = context;
  const code = await runChapters(context, [sandboxDestroyed(lab)], options, resume);
  if (code !== 0 || options.dryRun) return code;
  // The results in the journal do not apply to the next sandbox.
  for (const path of [journal.path, answersPath(context), sshDirectory(context)])
    await rm(path, { force: true, recursive: true });
  // One command removes all these files, because each command makes the file of the work lock again (hosts/lock.ts).
  // A directory stays if it still contains reports, or journals for other hosts of this lab.
  const forget = 'rm -f "$@" && { [ ! -d "${1%/*}" ] || rmdir --ignore-fail-on-non-empty "${1%/*}"; }';
  await mustRun(hosts.host(sandbox.machine.name), ['sh', '-c', forget, 'sh', maker.path, lock, `${lock}.work`]);
  await rmdir(dirname(journal.path)).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT' && error.code !== 'ENOTEMPTY') throw error;
  });
  return code;
}
