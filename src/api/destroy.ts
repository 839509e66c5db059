import { rm } from 'node:fs/promises';
import { destroyRun } from '../../recipes/runs/destroy.ts';
import { labReader } from '../drivers/read-lab.ts';
import { hostPaths } from '../lab/paths.ts';
import { textOf } from '../model/change.ts';
import { BadInput, LabError } from '../model/errors.ts';
import { directoryOf } from '../steps/marks.ts';
import { type Context, withContext } from './context.ts';
import type { DecideLab } from './lab-file.ts';
import { answersPath } from './outside-files.ts';
import { endSharedConnections } from './places/users-hosts.ts';
import { type RunChoices, runChapters } from './run.ts';
import { removeSandbox, tellIfElsewhere } from './sandbox.ts';
import { notify, type Session } from './session.ts';
import { sshDirectory } from './ssh-config.ts';

export interface DestroyChoices extends RunChoices {
  /** The name of the lab. With it, lab needs no lab.yaml. */
  readonly name?: string;
}

/** Deletes everything that lab made. @throws what `runChapters` throws; LabError if a host does not answer, so that something is left */
export async function destroyLab(given: Session, { name, ...choices }: DestroyChoices = {}): Promise<void> {
  const decide = name === undefined ? undefined : await labOnHost(name, given);
  const command = name === undefined ? 'lab destroy' : `lab destroy --name ${name}`;
  const work = async (opened: Context) => {
    // If the user has named this lab, it does not matter who made it.
    const context = name === undefined ? opened : { ...opened, session: { ...given, adopt: [name] } };
    const { lab, sandbox, silent, hosts } = context;
    const run = { ...choices, command, losses: `lab destroy removes from ${lab.name}` };
    if (sandbox) {
      await tellIfElsewhere(context, sandbox);
      return removeSandbox(context, sandbox, run);
    }
    await runChapters(context, destroyRun(lab, silent), { ...run, last: true });
    for (const { message } of silent.values()) notify(given, message);
    if (silent.size > 0) throw whatIsLeft(context);
    if (choices.dryRun) return;
    await hosts.close();
    await endSharedConnections(lab);
    for (const path of [answersPath(context), sshDirectory(context)]) await rm(path, { force: true, recursive: true });
  };
  await withContext(given, work, { destroys: true, decide });
}

function whatIsLeft({ lab, silent }: Context): LabError {
  const hosts = [...silent.keys()].join(' and ');
  const guests = lab.guests.filter(({ host }) => silent.has(host)).map(({ name }) => name);
  const disks = lab.image.shared ? [`its disks in ${directoryOf(lab.image.path)}`] : [];
  const left = [...guests, `other things of ${lab.name} on ${hosts}`, ...disks];
  return new LabError(`this is left: ${left.join(', ')}`, `when ${hosts} answers, type: lab destroy`);
}

/**
 * Reads the lab with this name from the copy of lab.yaml on its host. lab does not read the copy in a sandbox: root in the sandbox may have
 * changed it, so that lab would delete files of this machine.
 * @throws BadInput if no lab can have this name
 */
export async function labOnHost(name: string, session: Session): Promise<DecideLab> {
  const read = (text: string, file: string): DecideLab => {
    const decide = labReader(text, file, session.hypervisor);
    return (found) => decide({ ...found, at: session.host });
  };
  // With this lab, `lab destroy` finds only files at their default paths. lab.yaml must name a guest, so `molly` is a placeholder.
  const byDefault = read(JSON.stringify({ name, guests: { molly: {} } }), '--name');
  const readCopy = async ({ lab, hosts, sandbox }: Context) => {
    if (sandbox) return byDefault;
    const text = textOf(await hosts.host(lab.firstHost.name).readFile(hostPaths(lab).lab));
    try {
      const copy = read(text ?? '', 'lab.yaml on the host');
      return copy().name === name ? copy : byDefault;
    } catch (error) {
      if (error instanceof BadInput) return byDefault; // The copy is missing or damaged.
      throw error;
    }
  };
  return withContext(session, readCopy, { destroys: true, decide: byDefault });
}
