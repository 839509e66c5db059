import type * as fc from 'fast-check';
import type { CliResult } from '../cli/process.ts';
import type { LabConfig } from '../rules/lab-files.ts';

/** The working directory and the environment variables of a command. */
export type Environment = NodeJS.ProcessEnv & { readonly cwd: string };

/** How to kill a command. Both fields are also printed in front of the command, so that a shell can repeat it. */
export interface Kill {
  readonly variables?: NodeJS.ProcessEnv;
  /** A command that runs `lab`, such as `timeout 3`. */
  readonly wrapper?: readonly string[];
}

/** What a sequence needs to know about the kind of host that it runs on. */
export interface Platform {
  /** The directory with the files that lab.yaml refers to. */
  readonly project: string;
  /** The lab.yaml that sequences start from. */
  readonly config: LabConfig;
  readonly edits: readonly LabConfig[];
  /** Edits with which `lab up` may fail, each with its correction. Empty unless the guests are real. */
  readonly mistakes: readonly (readonly [mistake: LabConfig, correction: LabConfig])[];
  /** Whether the platform can run this lab, should `lab` accept it. */
  readonly canRun: (config: LabConfig) => boolean;
  /** Whether labs run in a sandbox, which snapshots, `lab test` and `lab check` require. */
  readonly hasSandbox: boolean;
  /** The names of the faults that take only a guest. */
  readonly faults: readonly string[];
  readonly kills: fc.Arbitrary<Kill>;
  /** Returns the variables that select a host. Each name stands for a separate one. */
  readonly selectHost: (name: string, cwd: string) => NodeJS.ProcessEnv;
  /** Copies a host with its running guests. Undefined if that is impossible. */
  readonly copyHost?: (cwd: string, from: string, to: string) => void;
  readonly run: (args: readonly string[], environment: Environment, kill?: Kill) => Promise<CliResult>;
  /** Lists the host's units, bridges, routes and domains, sorted. */
  readonly readInventory: (environment: Environment, host: string) => Promise<readonly string[]>;
}
