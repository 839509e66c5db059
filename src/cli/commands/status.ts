import type { Unfinished } from '../../engine/journal.ts';
import { LabError, NotYet, Unreachable } from '../../model/errors.ts';
import type { Guest, Lab } from '../../lab/lab.ts';
import { nodesOnly } from '../../lab/nodes.ts';
import { isAlive } from '../../drivers/hypervisors/hypervisor-driver.ts';
import { driversFor, fenceDevicesOf } from '../../drivers/index.ts';
import { kvmNote } from '../../facts/kvm-works.ts';
import { quote } from '../../hosts/quote.ts';
import type { Reader } from '../../model/host.ts';
import { boxesLackKvm } from '../../sandbox/box/kvm.ts';
import { boxElsewhere } from '../../sandbox/elsewhere.ts';
import { typed } from '../called.ts';
import { type Context, openContext } from '../context.ts';
import { json, labCommand, resumeCommand, type WhichLab } from '../options.ts';
import { runAtWork, showRunAtWork } from '../run-at-work.ts';
import { interruptedRestore } from '../snapshots.ts';
import { showHosts } from '../where.ts';

export const command = labCommand()
  .addOption(json())
  .action(async (options: WhichLab & { readonly json?: boolean }) => {
    const context = await openContext(options);
    const status = await read(context);
    process.stdout.write(options.json ? `${JSON.stringify(status)}\n` : show(status, context.lab, options));
  });

type Status = Awaited<ReturnType<typeof read>>;

/** Reads the state of the lab without its lock. @throws Unreachable if no host answers, because the state of the guests is then unknown */
async function read(context: Context) {
  const { lab, hosts, journal, silent, sandbox } = context;
  const drivers = driversFor(lab);
  const found = await Promise.all(lab.guests.map((guest) => readGuest(context, guest))).catch((error) => {
    if (error instanceof NotYet) return undefined; // The sandbox does not run.
    throw error;
  });
  const guests = found ?? [];
  const cluster = guests.find((guest) => guest.cluster !== undefined)?.cluster;
  const hasCluster = drivers.cluster.view !== undefined;
  const nodes = nodesOnly(lab).guests.map(({ name }) => name);
  const nodeOf = (guest: string, answers: boolean) => {
    if (!hasCluster || !nodes.includes(guest)) return 'none';
    if (cluster?.online.includes(guest)) return 'online';
    // A guest that does not answer may still be in the cluster. A guest that is off is offline, so `readGuest` sets its `answers` to true.
    return cluster || answers ? 'offline' : 'unknown';
  };
  const allAnswer = found !== undefined && guests.every(({ answers, guest }) => answers || !nodes.includes(guest.name));
  const isKnown = hasCluster && (cluster !== undefined || allAnswer);
  const hostWithGuest = found && lab.guests.find(({ host }) => !silent.has(host))?.host;
  // Read the lock before the journal. Otherwise a run that ends in between looks interrupted.
  const atWork = await runAtWork(context);
  const [unfinished, restoring, accelerator] = await Promise.all([
    journal.unfinished(),
    interruptedRestore(context),
    hostWithGuest ? drivers.hypervisor.accelerator?.(hosts.host(hostWithGuest), lab) : undefined,
  ]);
  return {
    lab: lab.name,
    where: showHosts(lab),
    // Whether the hosts run. The key is `dom0` for all kinds of hosts. Only the hosts of a sandbox can be `down`.
    dom0: found ? 'up' : 'down',
    // The hosts that do not answer, if at least one other host answers.
    unreachable: silent.size > 0 ? [...silent.keys()] : undefined,
    accelerator,
    whyEmulated:
      accelerator === 'emulation' && hostWithGuest ? await whyEmulated(context, hosts.host(hostWithGuest)) : undefined,
    guests: guests.map(({ answers, guest }) => ({ ...guest, node: nodeOf(guest.name, answers) })),
    quorate: isKnown ? (cluster?.quorate ?? false) : undefined,
    // The node on which each fencing resource runs.
    fencing: isKnown ? (cluster?.fencing ?? {}) : undefined,
    atWork,
    // The last run, if it was killed.
    unfinished: atWork ? undefined : unfinished,
    // The snapshot whose restore was interrupted.
    restoring: atWork ? undefined : restoring,
    // How to use another running sandbox with this lab's name, for example one that `sudo lab up` made.
    elsewhere: found || !sandbox ? undefined : await boxElsewhere(hosts.host(sandbox.machine.name), sandbox),
  };
}

/** @throws NotYet if the sandbox does not run */
async function readGuest({ hosts, lab, silent }: Context, guest: Guest) {
  const { name, host, address } = guest;
  const drivers = driversFor(lab);
  const state = silent.has(host) ? 'unknown' : await drivers.hypervisor.stateOf(hosts.host(host), guest);
  const found = { name, host, address, domain: state ?? 'absent' };
  // If the host does not answer, the state is `unknown`, which counts as alive. So lab asks the guest itself.
  if (!isAlive(state)) return { guest: { ...found, system: 'off' }, answers: true, cluster: undefined };
  try {
    const system = hosts.host(name);
    const [{ says }, cluster] = await Promise.all([
      drivers.system.bootState(system),
      guest.cluster ? drivers.cluster.view?.(system) : undefined,
    ]);
    return { guest: { ...found, system: says }, answers: true, cluster };
  } catch (error) {
    if (!(error instanceof LabError)) throw error;
    const isSilent = error instanceof Unreachable || error instanceof NotYet;
    const says = isSilent ? 'does not answer' : (error.message.split('\n')[0] ?? '');
    return { guest: { ...found, system: says }, answers: false, cluster: undefined };
  }
}

/** Why the guests run without KVM, and what to do about it. */
async function whyEmulated({ hosts, sandbox }: Context, host: Reader): Promise<string> {
  const lacking = sandbox && (await boxesLackKvm(hosts.host(sandbox.machine.name)));
  if (lacking) return `${lacking.says}; ${lacking.hint}`;
  const note = sandbox && (await kvmNote(hosts.host(sandbox.machine.name), sandbox.machine));
  if (note?.why) return note.why;
  return (await host.stat('/dev/kvm'))
    ? 'KVM did not work when lab made them; a new lab tries it again'
    : `${host.name} has no /dev/kvm`;
}

/** Commands for the user to copy. They ask a fence device for the state of a guest, and switch nothing. */
function fencingByHand(lab: Lab, which: WhichLab): readonly string[] {
  const [from, target] = nodesOnly(lab).guests;
  if (!from || !target) return [];
  const login = resumeCommand(`lab ssh ${from.name}`, which);
  // Only devices with `powersOn` know the operation `status`.
  return fenceDevicesOf(lab)
    .filter(({ powersOn }) => powersOn)
    .map((device) => `ask a fence device: ${typed(login)} -- ${quote(device.request(lab, target, 'status'))}`);
}

function show(status: Status, lab: Lab, which: WhichLab): string {
  const { where, dom0, unreachable = [], accelerator, whyEmulated: why, guests } = status;
  const { atWork, unfinished, restoring, elsewhere } = status;
  const answering = lab.hosts.map(({ name }) => name).filter((name) => !unreachable.includes(name));
  const states = [
    `${answering.join(', ')} ${answering.length === 1 ? 'is' : 'are'} ${dom0}`,
    ...unreachable.map((name) => `${name} ${where === 'sandbox' ? 'is off' : 'does not answer'}`),
  ];
  const isOff = dom0 === 'down' || guests.every(({ system }) => system === 'off');
  const processors = why ? `, guests are emulated, because ${why}` : accelerator ? ', guests run with KVM' : '';
  return [
    `${lab.name} on ${where}: ${states.join(', ')}${processors}`,
    ...(guests.length > 0 ? guestTable(guests, lab) : []),
    ...(dom0 === 'up' && guests.some(({ node }) => node !== 'none') ? [showCluster(status)] : []),
    ...(isOff ? [] : fencingByHand(lab, which)),
    ...(isOff && !atWork ? [typed(elsewhere ?? `to start it: ${resumeCommand('lab up', which)}`)] : []),
    ...(atWork ? [showRunAtWork(atWork)] : []),
    ...(unfinished ? [showUnfinished(unfinished)] : []),
    ...(restoring
      ? [`the disks are only partly restored from ${restoring}; to finish: ${typed(resumeCommand('lab up', which))}`]
      : []),
    '',
  ].join('\n');
}

function guestTable(guests: Status['guests'], { hosts }: Lab): readonly string[] {
  const rows = [
    ['guest', 'host', 'address', 'domain', 'system', 'cluster node'],
    ...guests.map(({ name, host, address, domain, system, node }) => {
      const booted = ['running', 'unknown'].includes(domain) ? system : '';
      return [name, host, address, domain, booted, node];
    }),
    // With only one host, the column `host` is left out.
  ].map((row) => (hosts.length > 1 ? row : row.toSpliced(1, 1)));
  const width = (column: number) => Math.max(...rows.map((row) => row[column]?.length ?? 0));
  return rows.map((row) => `  ${row.map((cell, column) => cell.padEnd(width(column))).join('  ')}`.trimEnd());
}

function showCluster({ quorate, fencing = {} }: Status): string {
  if (quorate === undefined) return 'cluster and fencing: unknown, because a guest does not answer';
  const devices = Object.entries(fencing).map(([id, node]) => `${id} on ${node}`);
  return `cluster: ${quorate ? 'quorate' : 'not quorate'}; fencing: ${devices.join(', ') || 'none'}`;
}

function showUnfinished({ command: interrupted, at, ids }: Unfinished): string {
  return `the run of ${at} was interrupted${ids.length > 0 ? ` at ${ids.join(', ')}` : ''}; to resume: ${typed(interrupted)}`;
}
