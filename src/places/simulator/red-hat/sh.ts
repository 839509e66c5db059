import { fail, type ProgramCall, type ProgramResult, succeed } from '../call.ts';
import { kernelPanicScript } from '../fault-programs.ts';
import { logLostNode } from './fence-domain.ts';
import { fenceXendDomain } from './xm-start.ts';
import { startXvmd } from './xvmd.ts';

const backgroundXvmdPattern =
  /^nohup script -qfc 'fence_xvmd( [^<>|&;$"'`]*)?' (\S+) > \/dev\/null 2>&1 < \/dev\/null &$/;

/**
 * Handles the two `sh -c` command lines that are specific to Red Hat. Returns undefined for any other.
 * - fence_xvmd under script(1), which provides a terminal and logs the output to a file
 * - a kernel panic, after which xend restarts the domain (on_crash)
 */
export function runRedHatShellLine({ world, machine, args, midway }: ProgramCall): ProgramResult | undefined {
  const [flag, line = '', ...extra] = args;
  if (flag === '-c' && line === kernelPanicScript && machine.running && extra.length === 0) {
    const lost = machine.running;
    fenceXendDomain(world, machine.name, 'reboot');
    logLostNode(world, lost);
    return succeed();
  }
  const [, words = '', log] = backgroundXvmdPattern.exec(line) ?? [];
  if (flag !== '-c' || log === undefined || extra.length > 0) return undefined;
  const xvmdArgs = words.split(' ').filter(Boolean);
  if (!xvmdArgs.some((word) => /^-[a-zA-Z]*f/.test(word))) return fail(2, 'sh: not simulated: fence_xvmd without -f');
  startXvmd(world, machine, xvmdArgs, log);
  midway();
  return succeed();
}
