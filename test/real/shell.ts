import { execa } from 'execa';
import { expect } from 'vitest';
import { withLabContext } from '../../src/labs/open.ts';
import { places } from '../../src/places/index.ts';

/** The path to a lab.yaml, and an environment whose XDG_STATE_HOME holds the lab's state. */
export interface LabLocation {
  readonly file: string;
  readonly env: NodeJS.ProcessEnv;
}

/**
 * Runs a shell script in a guest, or on the host if `where` is 'host'. The test fails if the script does.
 * Connects like `lab ssh`, but in-process, because starting lab takes almost a second.
 * @returns the script's stdout
 */
export function runScript({ file, env }: LabLocation, where: string, script: string): Promise<string> {
  return withLabContext({ file, env, host: 'sandbox', places }, async ({ lab, hosts }) => {
    const name = where === 'host' ? lab.firstHost.name : where;
    const [program, ...args] = await hosts.argv(name, ['sh', '-c', script], false);
    const options = { stdin: 'ignore', reject: false, all: true, stripFinalNewline: false } as const;
    const { exitCode, stdout, all } = await execa(program, args, options);
    expect(exitCode, `${where}: ${script}\n${all.slice(-4000)}`).toBe(0);
    return stdout;
  });
}

/** Like `runScript`, but strips the final newline. */
export const runScriptTrimmed = async (lab: LabLocation, where: string, script: string): Promise<string> =>
  (await runScript(lab, where, script)).replace(/\n$/, '');
