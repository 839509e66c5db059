import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { lab as labInProcess } from '../cli/in-process.ts';
import { lab, lines, tree } from '../cli/process.ts';
import { copyModel } from '../models.ts';

/** What is made of random bytes, or of them; told by its size alone. */
const random = /key|ed25519|_rsa|known_hosts|\.pub$|\.xml$|journal|state\.json|boot_id|\/run\//;

/**
 * What happened, not what is: fenced writes down there whom it found late,
 * where cman was started on one guest and not yet on the other.
 */
const history = /\/var\/log\/messages$/;

/** The world that a run left, without what differs from run to run by its nature. */
export function world(directory: string): Readonly<Record<string, string>> {
  const rows = Object.entries(tree(directory)).filter(([path]) => !history.test(path));
  return Object.fromEntries(rows.map(([path, what]) => [path, random.test(path) ? 'there' : what]));
}

const two = ['--file', resolve('test/interruptions/labs/two.yaml')];
const three = ['--file', resolve('test/interruptions/labs/three.yaml')];

/**
 * The labs that are killed: the default one, the cookbook's, and one that is up and gets a guest, or loses one.
 * `before`: what is up, undisturbed, when it begins.
 */
export const labs: Readonly<Record<Which, { readonly before?: readonly string[]; readonly up: readonly string[] }>> = {
  default: { up: [] },
  document: { up: ['--file', resolve('examples/document.yaml')] },
  'quorum disk': { up: ['--file', resolve('test/interruptions/labs/quorum-disk.yaml')] },
  'document’s quorum disk': { up: ['--file', resolve('test/interruptions/labs/document-quorum-disk.yaml')] },
  adding: { before: two, up: three },
  removing: { before: three, up: [...two, '--yes'] },
};

export type Which = FromNothing | 'quorum disk' | 'document’s quorum disk' | 'adding' | 'removing';

/** How many changes each lab has: a point beyond them would prove nothing, and one short of them would miss some. */
export const points: Readonly<Record<Which, number>> = {
  default: 155,
  document: 87,
  'quorum disk': 160,
  'document’s quorum disk': 90,
  adding: 48,
  removing: 26,
};

/** Those that begin from nothing. */
export const fromNothing = ['default', 'document'] as const;
export type FromNothing = (typeof fromNothing)[number];

const at = ['--host', 'simulated:world'];

/** Only a run that is interrupted needs a process of its own. */
const run = (args: readonly string[], cwd: string, interruption?: string) =>
  interruption === undefined ? labInProcess(args, { cwd }) : lab(args, { cwd, LAB_INTERRUPT: interruption });

/** A directory with a copy of the lab that is up before the run that is killed. */
async function beginning(which: Which): Promise<string> {
  const cwd = mkdtempSync(join(tmpdir(), 'lab-interruption-'));
  const { before } = labs[which];
  if (!before) return cwd;
  const make = async (model: string) => {
    const { code, stdout, stderr } = await run(['up', ...at, ...before], model);
    if (code !== 0) throw new Error(stderr + stdout);
  };
  await copyModel(`before ${which}`, make, cwd);
  return cwd;
}

/** The world of an undisturbed run, and how many changes it took. */
export async function undisturbed(which: Which): Promise<{ world: Readonly<Record<string, string>>; changes: number }> {
  const cwd = await beginning(which);
  try {
    const { code, stdout, stderr } = await run(['up', '--json', ...at, ...labs[which].up], cwd, 'fail:9999');
    if (code !== 0) throw new Error(stderr + stdout);
    const changes = lines(stdout)
      // Trials make no changes.
      .filter(({ event, chapter, id }) => event === 'step' && chapter !== '8' && id !== '10.proof')
      .reduce((sum, line) => sum + line.changes.filter((change) => change.is !== 'wait').length, 0);
    return { world: world(join(cwd, 'world')), changes };
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

/** A run that goes wrong at the N-th change, then a run that is left alone. @returns what the two came to */
export async function disturbed(
  which: Which,
  interruption: string,
): Promise<{ first: number | string | null; second: number | null; world: Readonly<Record<string, string>> }> {
  const cwd = await beginning(which);
  try {
    const up = ['up', ...at, ...labs[which].up];
    const first = await run(up, cwd, interruption);
    const second = await run(up, cwd);
    return { first: first.signal ?? first.code, second: second.code, world: world(join(cwd, 'world')) };
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

/** What dom0's own daemons and its package manager leave. */
const theirs = /^\/(var\/(log|lock)|var\/lib\/(dpkg|rpm)|lib\/systemd|etc\/libvirt)(\/|$)/;

const dom0 = (directory: string) =>
  Object.fromEntries(Object.entries(tree(join(directory, 'dom0'))).filter(([path]) => !theirs.test(path)));

/**
 * A lab that is half built, or half destroyed, and then destroyed.
 * @returns dom0 before and after, and whether the last `lab destroy` had the copy of lab.yaml
 */
export async function destroyed(
  which: FromNothing,
  { up, destroy = [] }: { up?: string; destroy?: readonly string[] },
) {
  const cwd = mkdtempSync(join(tmpdir(), 'lab-interruption-'));
  const [upArgs, destroyArgs] = [
    ['up', ...at, ...labs[which].up],
    ['destroy', '--name', 'lolcats', '--yes', ...at],
  ];
  // The configuration files of the packages stay. So a first up and destroy make the dom0 to compare with.
  const make = async (model: string) => {
    await run(upArgs, model, 'fail:9999');
    await run(destroyArgs, model);
  };
  try {
    await copyModel(`destroyed ${which}`, make, cwd);
    const before = dom0(join(cwd, 'world'));
    await run(upArgs, cwd, up);
    for (const interruption of destroy) await run(destroyArgs, cwd, interruption);
    const hasCopy = existsSync(join(cwd, 'world/dom0/var/lib/cluster-lab/lolcats/lab.yaml'));
    const { code } = await run(destroyArgs, cwd);
    return { code, hasCopy, before, after: dom0(join(cwd, 'world')) };
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}
