import { type Command, Option } from 'commander';
import { endFaults } from '../../experiment/faults/end.ts';
import { injectFault } from '../../experiment/faults/inject.ts';
import { withLabContext } from '../../labs/open.ts';
import { faultsByName } from '../../experiment/faults/all.ts';
import type { Fault } from '../../experiment/faults/fault.ts';
import { readFaultDescriptions } from '../../steps/active-faults.ts';
import { createLabCliCommand, addLabSubcommand, parseDurationMs } from '../options.ts';
import { createTerminalSession } from '../session.ts';
import { wrapToTerminal } from '../wrap-text.ts';
import { randomFaultSubcommand, replayFaultSubcommand } from './fault-random.ts';
import type { LabContext } from '../../labs/context.ts';

export const command = createLabCliCommand(`
With no arguments, lists the available and active faults.
The host clears each fault after 10 minutes (see --for), even if the lab process is killed.

Examples:
  lab fault move db
  lab fault pause frederick --for 2m
  lab fault cut molly frederick
  lab fault end`)
  // Options that follow a fault name belong to that fault's subcommand.
  .enablePositionalOptions()
  .action(printFaults);

for (const [name, fault] of Object.entries(faultsByName)) {
  const faultCommand: Command = addLabSubcommand(command, name, fault.description)
    .option('--for <time>', 'how long the fault lasts, e.g. 90s or 10m', parseDurationMs)
    .addHelpText(
      'after',
      `\nExpected effect: ${fault.expectedEffect}.${fault.requires ? `\nRequires ${fault.requires}.` : ''}`,
    )
    .action(() => injectAndReport(name, fault, faultCommand));
  if (fault.usage) faultCommand.arguments(fault.usage);
  for (const [flags, description] of Object.entries(fault.options ?? {})) faultCommand.option(flags, description);
}
command.addCommand(randomFaultSubcommand).addCommand(replayFaultSubcommand);
addLabSubcommand(command, 'end', 'clear all active faults').action(async (_: unknown, invoked: Command) => {
  for (const message of await withCommandContext(invoked, endFaults)) process.stdout.write(`cleared: ${message}\n`);
});

const withCommandContext = <T>(invoked: Command, work: (context: LabContext) => Promise<T>) =>
  withLabContext(createTerminalSession(invoked.optsWithGlobals()), work);

async function injectAndReport(name: string, { options = {} }: Fault, invoked: Command): Promise<void> {
  const keys = Object.keys(options).map((flags) => new Option(flags).attributeName());
  const faultOptions = Object.fromEntries(
    keys.map((key) => [key, invoked.getOptionValue(key) as string | true | undefined]),
  );
  const forMs = invoked.getOptionValue('for') as number | undefined;
  const { message, expectedEffect, noEffect } = await withCommandContext(invoked, (context) =>
    injectFault(context, name, invoked.args, { ...faultOptions, forMs }),
  );
  process.stdout.write(`${message}\n`);
  if (noEffect !== undefined) process.stdout.write(`${wrapToTerminal('The fault had no effect: ', noEffect)}\n`);
  else if (expectedEffect !== undefined)
    process.stdout.write(`${wrapToTerminal('Expected effect: ', expectedEffect)}\n`);
}

async function printFaults(_: unknown, invoked: Command): Promise<void> {
  const lines = Object.entries(faultsByName).map(
    ([name, { usage, description }]) => `${wrapToTerminal(`  ${`${name} ${usage}`.padEnd(32)}`, description)}\n`,
  );
  process.stdout.write(`Available faults:\n${lines.join('')}`);
  const active = await withCommandContext(invoked, readFaultDescriptions);
  process.stdout.write(`Active faults:\n${active.map((message) => `  ${message}\n`).join('') || '  none\n'}`);
}
