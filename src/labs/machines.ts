import { LabHosts } from '../hosts/lab-hosts.ts';
import { openSsh, openSshBriefly, sharedConnection } from '../hosts/ssh.ts';
import type { Machine } from '../config/lab.ts';
import type { Hosts } from '../model/host.ts';
import { otherMachine, thisMachine, withDirectory } from '../sandbox/machines.ts';
import type { MachineNote } from './notes.ts';
import type { Session } from '../context/session.ts';
import { loginOf, readWhere } from './where.ts';

/** This machine, with the usual directories. */
export const here: MachineNote = { where: 'sandbox' };

export const isSameMachine = (a: MachineNote, b: MachineNote): boolean =>
  a.where === b.where && a.directory === b.directory;

/** Each machine once. */
export const distinctMachines = (notes: readonly MachineNote[]): readonly MachineNote[] =>
  notes
    .filter((note, n) => notes.findIndex((other) => isSameMachine(note, other)) === n)
    .map(({ where, directory }) => ({ where, directory }));

/**
 * Connects to a machine that has sandboxes, and runs `work`.
 * @param limit ends the connection and its commands. With a limit, ssh asks no question
 * @throws Unreachable, NotTrusted
 */
export async function withMachine<T>(
  { where, directory }: MachineNote,
  { env, observe, terminal }: Session,
  work: (hosts: Hosts, machine: Machine) => Promise<T>,
  limit?: AbortSignal,
): Promise<T> {
  const to = loginOf(readWhere(where, '--host'));
  const login = to && { ...to, at: where, shared: sharedConnection(to) };
  const open = (one: NonNullable<typeof login>) => () =>
    limit ? openSshBriefly(one, one.destination, limit) : openSsh(one, one.destination, one.shared, terminal);
  const hosts = new LabHosts({ hosts: new Map(login && [[login.destination, open(login)]]) }, observe);
  return closedAfter(hosts, login && limit, async () => {
    const local = hosts.host('local');
    const machine = login ? await otherMachine(hosts.host(login.destination), local, login) : thisMachine(env);
    return work(hosts, withDirectory(machine, directory));
  });
}

/** Runs `work`, and closes the connections. After `limit`, the reads of `work` fail. */
export async function closedAfter<T>(hosts: Hosts, limit: AbortSignal | undefined, work: () => Promise<T>): Promise<T> {
  let closing: Promise<void> | undefined;
  const end = () => {
    hosts.kill();
    closing = hosts.close();
  };
  limit?.addEventListener('abort', end);
  try {
    return await work();
  } finally {
    limit?.removeEventListener('abort', end);
    await (closing ?? hosts.close());
  }
}
