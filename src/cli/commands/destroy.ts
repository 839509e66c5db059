import { rm } from 'node:fs/promises';
import { Option } from 'commander';
import { destroy } from '../../../recipes/more/destroy.ts';
import { labReader } from '../../drivers/read-lab.ts';
import { hostPaths } from '../../lab/paths.ts';
import { BadInput } from '../../model/errors.ts';
import { boxElsewhere } from '../../sandbox/elsewhere.ts';
import { textOf } from '../../model/change.ts';
import { directoryOf } from '../../steps/marks.ts';
import { typed } from '../called.ts';
import { type Context, openContext } from '../context.ts';
import type { ReadLab } from '../lab-file.ts';
import { json, labCommand, type WhichLab } from '../options.ts';
import { answersPath } from '../outside-files.ts';
import { endSharedConnections } from '../places/users-hosts.ts';
import { type RunChoices, runChapters } from '../run.ts';
import { sshDirectory } from '../ssh-config.ts';
import { destroySandbox } from './sandbox.ts';

export const command = labCommand()
  .addOption(new Option('--name <LAB>', 'the name of the lab; works without its lab.yaml').conflicts('file'))
  .option('--yes', 'do not ask')
  .option('--dry-run', 'print what would be deleted, change nothing')
  .addOption(json())
  .action(async (options: RunChoices & { readonly name?: string }) => {
    const { name } = options;
    const read = name === undefined ? undefined : await labOnHost(name, options);
    const context = await openContext(options, { destroys: true }, read);
    const { sandbox } = context;
    const choices = {
      ...options,
      losses: `lab destroy removes from ${context.lab.name}`,
      // The user has named this lab, so it does not matter who made it.
      adopt: name === undefined ? [] : [name],
    };
    const resume = name === undefined ? 'lab destroy' : `lab destroy --name ${name}`;
    if (sandbox) {
      const elsewhere = await boxElsewhere(context.hosts.host(sandbox.machine.name), sandbox);
      if (elsewhere !== undefined) process.stderr.write(`lab: ${typed(elsewhere)}\n`);
      process.exitCode = await destroySandbox({ ...context, sandbox }, choices, resume);
      return;
    }
    const chapters = [destroy(context.lab, context.silent)];
    process.exitCode = await runChapters(context, chapters, { ...choices, last: true }, resume);
    if (context.silent.size > 0) {
      tellWhatIsLeft(context);
      process.exitCode = 1;
    }
    if (process.exitCode === 0 && !options.dryRun) {
      await context.hosts.close();
      await endSharedConnections(context.lab);
      for (const path of [answersPath(context), sshDirectory(context)])
        await rm(path, { force: true, recursive: true });
    }
  });

function tellWhatIsLeft({ lab, silent }: Context): void {
  const hosts = [...silent.keys()].join(' and ');
  const guests = lab.guests.filter(({ host }) => silent.has(host)).map(({ name }) => name);
  const disks = lab.image.shared ? [`its disks in ${directoryOf(lab.image.path)}`] : [];
  const left = [...guests, `other things of ${lab.name} on ${hosts}`, ...disks];
  for (const { message } of silent.values()) process.stderr.write(`lab: ${message}\n`);
  const again = typed('lab destroy');
  process.stderr.write(`lab: this is left: ${left.join(', ')}; when ${hosts} answers, type: ${again}\n`);
}

/**
 * Reads the lab with this name from the copy of lab.yaml on its host. lab does not read the copy in a sandbox: root in the sandbox may have
 * changed it, so that lab would delete files of this machine.
 * @throws BadInput if no lab can have this name
 */
export async function labOnHost(name: string, which: WhichLab): Promise<ReadLab> {
  const read = (text: string, file = '--name') => labReader(text, file, which.hypervisor);
  // A lab.yaml must name at least one guest, so `molly` is only a placeholder.
  const readDefaultLab = read(JSON.stringify({ name, guests: { molly: {} } }));
  const { lab, hosts, sandbox } = await openContext(which, { destroys: true }, readDefaultLab);
  if (sandbox) return readDefaultLab;
  const host = hosts.host(lab.firstHost.name);
  try {
    const readCopy = read(textOf(await host.readFile(hostPaths(lab).lab)) ?? '', 'lab.yaml on the host');
    if (readCopy().name === name) return readCopy;
  } catch (error) {
    if (!(error instanceof BadInput)) throw error; // The copy is missing or damaged.
  }
  return readDefaultLab; // With this lab, `lab destroy` finds only files at their default paths.
}
