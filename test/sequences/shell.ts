import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { quoteArgv, quoteShellWord } from '../../src/model/quote.ts';
import type { CliResult } from '../cli/process.ts';
import type { LabConfig } from '../rules/lab-files.ts';
import type { Environment, Kill, Platform } from './platform.ts';

const formatVariables = (variables: NodeJS.ProcessEnv) =>
  Object.entries(variables).map(([name, value = '']) => `${name}=${quoteShellWord(value)}`);

/** Runs `lab` in a project directory, and keeps the shell commands that would do the same. */
export class LabShell {
  readonly platform: Platform;
  readonly transcript: string[];
  readonly #cwd: string;
  readonly #host: string;

  /** @param host - see `Platform.selectHost` */
  constructor(platform: Platform, cwd: string, host = 'main', transcript: string[] = []) {
    this.platform = platform;
    this.transcript = transcript;
    this.#cwd = cwd;
    this.#host = host;
  }

  get #environment(): Environment {
    return { cwd: this.#cwd, ...this.platform.selectHost(this.#host, this.#cwd) };
  }

  /** Returns a shell for the same project on another host, with a transcript of its own. */
  onHost(host: string): LabShell {
    return new LabShell(this.platform, this.#cwd, host, [...this.transcript]);
  }

  /** Returns a shell for a copy of the lab, or undefined if the platform cannot copy one. */
  onCopy(): LabShell | undefined {
    if (!this.platform.copyHost) return undefined;
    this.platform.copyHost(this.#cwd, this.#host, 'copy');
    return this.onHost('copy');
  }

  writeConfig(config: LabConfig): void {
    writeFileSync(join(this.#cwd, 'lab.yaml'), stringify(config));
    this.transcript.push(`echo ${quoteShellWord(JSON.stringify(config))} > lab.yaml`);
  }

  async run(args: readonly string[], kill?: Kill): Promise<CliResult> {
    const result = await this.platform.run(args, this.#environment, kill);
    const command = [...formatVariables(kill?.variables ?? {}), quoteArgv([...(kill?.wrapper ?? []), 'lab', ...args])];
    this.transcript.push(`${command.join(' ')} # ${result.signal ?? `exit code ${result.code}`}`);
    return result;
  }

  /** Runs a command that changes nothing, and so is left out of the transcript. */
  read(args: readonly string[]): Promise<CliResult> {
    return this.platform.run(args, this.#environment);
  }

  readInventory(): Promise<readonly string[]> {
    return this.platform.readInventory(this.#environment, this.#host);
  }

  /** @throws an error with the message and the commands that led to it */
  fail(message: string): never {
    const variables = formatVariables(this.platform.selectHost('main', '.'));
    const setup = [`cp -r ${this.platform.project} /tmp/sequence && cd /tmp/sequence`, `export ${variables.join(' ')}`];
    throw new Error(`${message}\n\nTo reproduce this in a shell:\n${[...setup, ...this.transcript].join('\n')}\n`);
  }
}
