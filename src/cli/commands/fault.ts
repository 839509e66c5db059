import type { Command } from 'commander';
import type { Instance } from '../../drivers/clusters/cluster-driver.ts';
import { activeInstances } from '../../drivers/clusters/places.ts';
import { driversFor, machinesInstead } from '../../drivers/index.ts';
import { faults } from '../../faults/all.ts';
import { commandsOf, faultsOn } from '../../faults/begun.ts';
import { type Fault, takesResource } from '../../faults/fault.ts';
import { badInput, CommandFailed, ifReachable, LabError } from '../../model/errors.ts';
import { mustRun } from '../../model/must-run.ts';
import { type Context, openContext } from '../context.ts';
import { labCommand, subcommand, time, type WhichLab } from '../options.ts';
import { assertOurs } from '../run.ts';
import { assertResource, quorateView } from '../wait-for-view.ts';
import { wrapped } from '../wrapped.ts';
import { command as random } from './fault-random.ts';

export const command = labCommand(`
Without a fault, it lists what can go wrong, and what is going wrong now.
The host ends each fault after 10 minutes, or as --for says, also if lab was killed.

Examples:
  lab fault move db
  lab fault pause frederick --for 2m
  lab fault cut molly frederick
  lab fault end`)
  // Options after the name of a fault belong to that fault.
  .enablePositionalOptions()
  .action(list);

for (const [name, fault] of Object.entries(faults)) {
  const faultCommand = subcommand(command, name, fault.does)
    .option('--for <time>', 'how long: 90s, 10m', time)
    .addHelpText('after', `\nWhat to see: ${fault.see}.${fault.needs ? `\nIt needs ${fault.needs}.` : ''}`)
    .action(() => begin(name, fault, faultCommand));
  if (fault.takes) faultCommand.arguments(fault.takes);
  for (const [flags, description] of Object.entries(fault.options ?? {})) faultCommand.option(flags, description);
}
command.addCommand(random);
subcommand(command, 'end', 'end all faults').action(end);

/** Begins a fault. @throws BadInput */
async function begin(name: string, fault: Fault, called: Command): Promise<void> {
  const words = called.args;
  const options = called.optsWithGlobals<WhichLab & { readonly for?: number }>();
  const context = await openContext(options);
  await assertOurs(context, options);
  const { lab, hosts } = context;
  // A unit name cannot contain a comma. So for molly,frederick the id has only molly.
  const id = [name, ...words.slice(0, 1)].join('-').replace(/,.*/, '');
  const instance = takesResource(fault) ? await instanceOf(context, words[0] ?? '') : undefined;
  const asked = { lab, id, words, options: called.opts(), instance };
  if (fault.ofMachines && driversFor(lab).hypervisor.systemOf)
    throw badInput(`lab fault ${name}`, 'found containers, which have neither a kernel nor disks', machinesInstead);
  const harm = fault.harm(asked);
  const { for: duration = time('10m') } = options;
  if (options.for !== undefined && !harm.end)
    throw badInput('--for', `found it with ${name}, which only lab up can repair`);
  const until = new Date(Date.now() + duration).toLocaleTimeString('en-GB');
  const says =
    [name, ...words, ...(instance ? ['on', instance.guest] : [])].join(' ') + (harm.end ? `, until ${until}` : '');
  const commands = commandsOf(asked, harm, duration / 1000, says);
  try {
    for (const [host, argv] of commands.begin) await mustRun(hosts.host(host), argv);
  } catch (error) {
    // The fault may have begun on some of the hosts. On the others, these commands fail, so their exit codes tell nothing.
    for (const [host, argv] of commands.end) await hosts.host(host).run(argv);
    if (!(error instanceof CommandFailed)) throw error;
    const why = error.stderr.trim() || `exit code ${error.code}`;
    throw new LabError(`${name} did not begin on ${error.host}: ${why}`, fault.needs && `it needs ${fault.needs}`);
  }
  // The cluster does not react to the fault of a guest with `cluster: false`.
  const isOutside = lab.guests.some((guest) => !guest.cluster && words.includes(guest.name));
  process.stdout.write(`${says}\n${isOutside ? '' : `${wrapped('What to see: ', fault.see)}\n`}`);
}

/** Where a resource is promoted, or else runs. @throws BadInput if there is no such resource; LabError if it does not run */
async function instanceOf(context: Context, resource: string): Promise<Instance> {
  const view = await quorateView(context);
  assertResource(view, resource);
  const [instance] = activeInstances(view, resource);
  if (instance) return instance;
  throw new LabError(`${resource} runs on no guest`, `to wait for it: lab wait ${resource}`);
}

async function end(_: unknown, called: Command): Promise<void> {
  for (const { host, unit, says } of await presentFaults(called)) {
    await mustRun(host, ['systemctl', 'stop', unit]);
    process.stdout.write(`ended: ${says}\n`);
  }
}

async function list(_: unknown, called: Command): Promise<void> {
  const lines = Object.entries(faults).map(
    ([name, { takes, does }]) => `${wrapped(`  ${`${name} ${takes}`.padEnd(32)}`, does)}\n`,
  );
  process.stdout.write(`What can go wrong:\n${lines.join('')}`);
  // A fault can be on several hosts, and each of them reports it. The set contains it once.
  const now = new Set((await presentFaults(called)).map(({ says }) => `  ${says}\n`));
  process.stdout.write(`Going wrong now:\n${[...now].join('') || '  nothing\n'}`);
}

/** The present faults that end by themselves, on all hosts that answer. */
async function presentFaults(called: Command) {
  const { lab, hosts } = await openContext(called.optsWithGlobals());
  const reads = lab.hosts.map(async ({ name }) => {
    const host = hosts.host(name);
    return ((await ifReachable(() => faultsOn(host, lab))) ?? []).map((fault) => ({ host, ...fault }));
  });
  return (await Promise.all(reads)).flat();
}
