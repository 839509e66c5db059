import type { Command } from 'commander';
import { buildCliProgram } from '../../../src/cli/main.ts';
import { faultsByName } from '../../../src/experiment/faults/all.ts';

/** How the canary test runs a command. */
export interface CanaryCall {
  /** Words, optionally in single quotes. `MODE` stands for the name of the output mode. */
  readonly args?: string;
  /** The acceptable exit codes. Default: 0. */
  readonly codes?: readonly number[];
  /** Interrupts the command once its output matches. */
  readonly until?: RegExp;
}

/** Every command, in the order in which the canary test runs them. */
export const canaryCalls: Readonly<Record<string, CanaryCall>> = {
  'sandbox up': {},
  up: { args: '--yes' },
  status: {},
  list: {},
  doctor: {},
  wait: { args: 'db' },
  ssh: { args: 'molly -- true' },
  'sandbox ssh': { args: 'true' },
  'sandbox status': {},
  copy: { args: 'fails.sh molly:/tmp/' },
  console: { args: 'molly', until: /attaching/, codes: [1] },
  forward: { args: '0 molly:22', until: /Forwarding/ },
  watch: { until: /Report: / },
  'ssh-config': {},
  inventory: {},
  // The lab has only one host.
  move: { args: 'molly host --yes', codes: [1] },
  init: { args: '--yes', codes: [2] },
  rewrite: { args: 'domain.cfg --name molly' },
  schema: {},
  completion: { args: 'bash' },
  'completion words': { args: '-- ssh m' },
  // Other tests share the image cache.
  prune: { args: '--dry-run' },
  disconnect: {},
  'fence-test': {},
  'fault device': { args: 'molly late' },
  fault: {},
  'fault end': {},
  logs: {},
  'snapshot save': { args: 'MODE' },
  'snapshot list': {},
  'snapshot restore': { args: 'MODE --yes' },
  'snapshot delete': { args: 'MODE' },
  'fault replay': { args: "'standby molly'" },
  // This seed picks a quick fault.
  'fault random': { args: '--faults 1 --seed 6 --no-shrink' },
  check: {
    args: '--only standby --yes --write ./write.sh --read ./read.sh --max-downtime 1s --junit out/check-MODE.xml',
    codes: [1],
  },
  test: { args: './fails.sh --yes --keep --junit out/test-MODE.xml', codes: [1] },
  down: {},
  'sandbox down': {},
  destroy: { args: '--yes' },
  'sandbox destroy': { args: '--yes' },
};

/** Lists the CLI's commands by their full names. `fault device` represents the faults, which share one action. */
export async function listCliCommands(): Promise<ReadonlyMap<string, Command>> {
  const list = (parent: Command, prefix: string): readonly (readonly [string, Command])[] =>
    parent.commands.flatMap((child) => [
      [prefix + child.name(), child] as const,
      ...list(child, `${prefix}${child.name()} `),
    ]);
  const otherFaults = Object.keys(faultsByName).filter((name) => name !== 'device');
  // On their own, `sandbox` and `snapshot` only print help.
  const omitted = ['sandbox', 'snapshot', ...otherFaults.map((name) => `fault ${name}`)];
  return new Map(list(await buildCliProgram(() => true), '').filter(([name]) => !omitted.includes(name)));
}
