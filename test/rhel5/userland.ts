import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect } from 'vitest';
import { type HostChannel, localChannel } from '../../src/hosts/channel.ts';
import { ShellHost } from '../../src/hosts/shell-host.ts';
import { wrapArgvWithWorkLock } from '../../src/hosts/work-lock.ts';
import { allowedPrograms, optionalPrograms } from '../../src/places/simulator/red-hat/allow-list.ts';
import { quoteShellWord } from '../../src/model/quote.ts';

const wrapperPath = join(import.meta.dirname, 'wrapper.bash');

/** What scripts try on purpose, to find out whether it is supported. */
const featureProbes = ['dd conv=sparse if=/dev/null'];

/** Returns the Debian program that stands in for RHEL 5's, whose sh is bash. Undefined if Debian has none. */
const findDebianProgram = (name: string) =>
  ['/usr/bin', '/usr/sbin', '/bin', '/sbin']
    .map((directory) => join(directory, name === 'sh' ? 'bash' : name))
    .find((path) => existsSync(path));

function writeWrappers(directory: string, rejections: string): void {
  mkdirSync(directory);
  for (const [program, { options, operands, runsCommand }] of allowedPrograms) {
    const real = findDebianProgram(program);
    if (real === undefined) continue;
    const variables = {
      program,
      real,
      options,
      operand_pattern: operands?.source ?? '',
      runs_command: runsCommand ? 'yes' : '',
      optional: optionalPrograms.join(' '),
      rejections,
    };
    const assignments = Object.entries(variables).map(([name, value]) => `${name}=${quoteShellWord(value)}`);
    writeFileSync(join(directory, program), `#!/bin/bash\n${assignments.join('\n')}\n. ${wrapperPath}\n`, {
      mode: 0o755,
    });
  }
}

/**
 * Gives the calling suite this machine as a RHEL 5 host: its PATH has only the programs on the allow list, behind
 * wrapper.bash. A test fails if it runs anything else, even if the script ignores the error.
 */
export function useRhel5Userland() {
  let directory: string;
  const rejectionsPath = () => join(directory, 'rejections');
  const channel: HostChannel = {
    ...localChannel,
    wrap: (argv, _tty, lock) => ['env', `PATH=${directory}/bin`, ...wrapArgvWithWorkLock(lock, argv)],
  };
  const host = new ShellHost('dom0', async () => channel);

  /** Returns the commands that were rejected since the last call. */
  function takeRejections(): readonly string[] {
    const lines = readFileSync(rejectionsPath(), 'utf8').split('\n');
    writeFileSync(rejectionsPath(), '');
    return lines.filter((line) => line !== '' && !featureProbes.includes(line));
  }

  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), 'lab-rhel5-'));
    writeFileSync(rejectionsPath(), '');
    writeWrappers(join(directory, 'bin'), rejectionsPath());
  });
  afterEach(() => expect(takeRejections(), 'commands that RHEL 5 would reject').toEqual([]));
  afterAll(async () => {
    await host.close();
    rmSync(directory, { recursive: true });
  });
  return { channel, host, takeRejections };
}
