import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { guestNamed, hostNamed } from '../../lab/named.ts';
import { move } from '../../../recipes/more/move.ts';
import { driversFor } from '../../drivers/index.ts';
import { LabError } from '../../model/errors.ts';
import { type Context, openContext } from '../context.ts';
import { json, labCommand } from '../options.ts';
import { type RunChoices, runChapters } from '../run.ts';

export const command = labCommand(`
A running guest keeps running. Its cluster stays quorate, and fencing finds it on its new host.

Example:
  lab move molly host2`)
  .argument('<guest>')
  .argument('<host>')
  .option('--dry-run', 'print what would be done, change nothing')
  .addOption(json())
  .action(async (name: string, hostName: string, options: RunChoices) => {
    const context = await openContext(options, { locked: !options.dryRun });
    const { lab } = context;
    const guest = guestNamed(lab, name);
    const host = hostNamed(lab, hostName);
    if (guest.host === host.name) {
      (options.json ? process.stderr : process.stdout).write(`${name} is on ${host.name} already\n`);
      return;
    }
    if (!lab.image.shared)
      throw new LabError(
        `only ${guest.host} has the disk of ${name}, because lab.yaml says image: {shared: false}`,
        `to make ${name} anew on ${host.name}: remove it from lab.yaml, lab up, add it with host: ${host.name}, lab up`,
      );
    const { moves } = driversFor(lab).hypervisor;
    if (!moves) throw new LabError(`lab cannot move guests of ${lab.hypervisor} with ${lab.toolstack}`);
    const longestPause = options.dryRun || options.json ? undefined : await pinging(context, guest.address);
    let pause: number | undefined;
    const run = runChapters(context, [move(lab, moves, guest, host)], options, `lab move ${name} ${host.name}`);
    process.exitCode = await run.finally(async () => (pause = await longestPause?.()));
    const pauseText = pause === undefined ? 'it is off, and lab up starts it' : `it did not answer for ${pause} ms`;
    if (longestPause && process.exitCode === 0) process.stdout.write(`${name} is on ${host.name}; ${pauseText}\n`);
  });

/** The time between two pings, in milliseconds. */
const betweenPings = 50;

/**
 * Pings a guest 20 times a second from the first host of the lab.
 * @returns a function that stops the pings. It returns the longest time without an answer, in milliseconds; undefined without any
 */
async function pinging({ lab, hosts }: Context, address: string): Promise<() => Promise<number | undefined>> {
  const ping = ['ping', '-i', String(betweenPings / 1000), '-w', '3600', address] as const;
  const [program, ...args] = await hosts.argv(lab.firstHost.name, ping, false);
  // The errors of ping only say that the guest does not answer, which the numbers below show too.
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'ignore'] });
  const answers: number[] = [];
  createInterface({ input: child.stdout }).on('line', (line) => {
    const [, number] = /icmp_seq=(\d+)/.exec(line) ?? [];
    if (number !== undefined) answers.push(Number(number));
  });
  return async () => {
    // The guest may still be silent now. So wait up to 5 s for its next answer, which shows how long the pause was.
    const before = answers.length;
    for (let n = 0; before > 0 && n < 100 && answers.length === before; n++) await sleep(betweenPings);
    // On another host, kill() ends only ssh. ping ends at its next answer, because it can no longer write its output.
    child.stdout.destroy();
    child.kill();
    // Each answer has the number of its ping. So a gap in these numbers tells how many pings got no answer.
    const missing = answers.map((number, n) => number - (answers[n - 1] ?? number - 1) - 1);
    return before === 0 ? undefined : Math.max(0, ...missing) * betweenPings;
  };
}
