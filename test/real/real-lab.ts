import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import { expect } from 'vitest';
import { directory as parent, environment } from './lab.ts';
import { runScriptTrimmed } from './shell.ts';

/** A lab with its own directory and name, which a test can modify as a user would. */
export class RealLab {
  readonly directory: string;

  /** @param yaml - the contents of lab.yaml, without `name` */
  constructor(name: string, yaml: string) {
    this.directory = join(parent, name);
    mkdirSync(this.directory, { recursive: true });
    writeFileSync(join(this.directory, 'lab.yaml'), `name: ${name}\n${yaml}`);
  }

  /** Runs `lab`. `all` interleaves stdout and stderr. */
  async run(...args: readonly string[]) {
    const options = { cwd: this.directory, env: environment, reject: false, stdin: 'ignore', all: true } as const;
    const { exitCode, stdout, all } = await execa(resolve('lab'), args, options);
    return { exitCode, stdout, all };
  }

  /** Runs a shell command line that calls `lab`, such as a hint. */
  async runLine(line: string) {
    const env = { ...environment, PATH: `${resolve('.')}:${process.env.PATH}` };
    const options = { cwd: this.directory, env, reject: false, stdin: 'ignore', all: true } as const;
    const { exitCode, stdout, all } = await execa('sh', ['-c', line], options);
    return { exitCode, stdout, all };
  }

  /** Runs `lab`, expects success and returns its stdout. */
  async mustRun(...args: readonly string[]): Promise<string> {
    const { exitCode, stdout, all } = await this.run(...args);
    expect(exitCode, `lab ${args.join(' ')}\n${all.slice(-4000)}`).toBe(0);
    return stdout;
  }

  /** Runs a script in a guest, or on the `host`. It must succeed. */
  sh(where: string, script: string): Promise<string> {
    return runScriptTrimmed({ file: join(this.directory, 'lab.yaml'), env: environment }, where, script);
  }

  /**
   * Runs `lab up` and follows its hints until it succeeds.
   * @returns all output, and whether lab asked for approval
   */
  async upWithHints(): Promise<{ readonly printed: string; readonly hasAsked: boolean }> {
    let printed = '';
    let hasAsked = false;
    let options: readonly string[] = [];
    for (let runs = 0; runs < 4; runs++) {
      const { exitCode, all } = await this.run('up', ...options);
      printed += `$ lab up ${options.join(' ')}\n${all}\n`;
      if (exitCode === 0) return { printed, hasAsked };
      const [, where, command] =
        /^ *Hint: [^#\n]*: ([\w-]+)# (.*)$/m.exec(all) ??
        /^ *Hint: to unmask it, run: lab ssh ([\w-]+) -- (.*)$/m.exec(all) ??
        [];
      options = all.includes('--yes') ? ['--yes'] : [];
      hasAsked ||= options.length > 0;
      if (where && command) await this.sh(where, command);
      else if (/Hint: .*lab down/.test(all)) await this.mustRun('down');
      else expect(all, 'expected an actionable hint').toMatch(/--yes|To resume: lab up/);
    }
    throw new Error(`lab up still fails after following its hints:\n${printed.slice(-8000)}`);
  }
}
