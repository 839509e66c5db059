import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { scopeLabToHost } from '../../src/config/lab.ts';
import { localChannel } from '../../src/hosts/channel.ts';
import { ShellHost } from '../../src/hosts/shell-host.ts';
import { guestsReachableCheck } from '../../src/drivers/checks/addresses.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { PersistentShell } from '../../src/hosts/shell.ts';
import { FileReadError, CommandHungError } from '../../src/model/errors.ts';
import type { HostReader } from '../../src/model/host.ts';
import { listChildPids } from '../processes.ts';
import { createUnreadableFiles } from './unreadable-files.ts';

/* Runs reads on the local machine, using real programs. */

let directory: string;
const tempPath = (name: string) => join(directory, name);

beforeEach(() => {
  directory = fs.mkdtempSync(join(tmpdir(), 'lab-read-'));
  fs.chmodSync(directory, 0o755);
});
afterEach(() => {
  vi.unstubAllEnvs();
  fs.rmSync(directory, { recursive: true });
});

test('a hung command is reported by name, not as a refused login', async () => {
  const shell = new PersistentShell(['sh'], 'molly');
  const reads = shell.read(['true', 'sleep 9'], 1000, () => {});
  await expect(reads).rejects.toThrow(new CommandHungError('molly', '`sleep 9` timed out after 1 s'));

  const lab = parseLab('guests: {molly: {}}', 'lab.yaml');
  const host = {
    read: async ([program]: readonly string[]) => ({
      code: 0,
      stdout: program === 'ssh-keyscan' ? `${lab.guests[0]?.address} ssh-ed25519 AAAA\n` : '',
      stderr: '',
    }),
  };
  const on = (name: string) => (name === 'molly' ? { read: () => reads } : host) as unknown as HostReader;
  const { cause } = await guestsReachableCheck(scopeLabToHost(lab), { isRunning: async () => true }).run({
    host: on('host'),
    on,
  });
  expect(cause).toMatchObject({ name: 'command-hangs', message: expect.stringContaining('`sleep 9`') });
});

test('aborted reads leave no processes on the host', async () => {
  const shell = new PersistentShell(['sh', '-c', `echo $$ > ${tempPath('pid')}; exec sh`], 'molly');
  for (let n = 0; n < 5; n++) await shell.read(['true'], 9000, () => {});
  const children = listChildPids(Number(fs.readFileSync(tempPath('pid'), 'utf8')));
  shell.close();
  expect(children).toHaveLength(1);
});

test('virsh output is in English under a German locale', async () => {
  const echoState = (state: string) => `echo ' -    molly       ${state}'`;
  const virsh =
    `#!/bin/sh\nif [ "$LC_ALL" = C ]; then ${echoState('shut off')}; ` + `else ${echoState('ausgeschaltet')}; fi\n`;
  fs.writeFileSync(tempPath('virsh'), virsh, { mode: 0o755 });
  vi.stubEnv('PATH', `${directory}:${process.env.PATH}`);
  vi.stubEnv('LC_ALL', 'de_DE.UTF-8');
  const host = new ShellHost('dom0', async () => localChannel);
  const results = [await host.read(['virsh', 'list', '--all']), await host.run(['virsh', 'list', '--all'])];
  expect(results.map(({ stdout }) => stdout)).toEqual(Array(2).fill(' -    molly       shut off\n'));
  await host.close();
});

describe('a permission error is reported with its path, not as a missing file or lost connection', () => {
  test('for a file', async () => {
    const { host, at } = createUnreadableFiles();
    const { message, hint } = new FileReadError('dom0', at('secret'), 'Permission denied');
    expect(message).toBe(`cannot read ${at('secret')} on dom0: Permission denied`);
    await expect(host.readFile(at('secret'))).rejects.toMatchObject({ name: 'FileReadError', message, hint });
    await expect(host.digest(at('secret'))).rejects.toThrow(message);
    for (const read of [host.readFile, host.stat, host.digest, host.list])
      await expect(read(at('closed/file'))).rejects.toThrow(FileReadError);
  });
});

test('a missing file is undefined', async () => {
  const host = new ShellHost('dom0', async () => localChannel);
  fs.writeFileSync(tempPath('file'), '');
  for (const read of [host.readFile, host.stat, host.digest, host.list])
    expect([await read(tempPath('none')), await read(tempPath('file/below'))]).toEqual([undefined, undefined]);
  await host.close();
});

test('reads that start together run the same command once, and later reads run it again', async () => {
  fs.writeFileSync(tempPath('virsh'), `#!/bin/sh\necho ran >> ${tempPath('log')}\n`, { mode: 0o755 });
  vi.stubEnv('PATH', `${directory}:${process.env.PATH}`);
  const host = new ShellHost('dom0', async () => localChannel);
  const read = () => host.read(['virsh', 'list', '--all']);
  const countRuns = () => fs.readFileSync(tempPath('log'), 'utf8').split('\n').length - 1;

  await Promise.all([read(), read(), read()]);
  expect(countRuns()).toBe(1);
  await read();
  expect(countRuns()).toBe(2);
  await host.close();
});

test('endless output is rejected without exhausting memory', async () => {
  const shell = new PersistentShell(['sh'], 'molly');
  const reads = shell.read(['true', 'cat /dev/zero'], 60_000, () => {});
  await expect(reads).rejects.toThrow(new CommandHungError('molly', '`cat /dev/zero` printed more than 100 MB'));
});

test('a shell that sends unsolicited output is closed', async () => {
  const shell = new PersistentShell(['cat', '/dev/zero'], 'molly');
  await expect.poll(() => shell.ended, { timeout: 60_000 }).toBe(true);
  await expect(shell.read(['true'], 60_000, () => {})).rejects.toThrow(CommandHungError);
});

test('long output arrives intact and is copied only a few times', async () => {
  const concat = vi.spyOn(Buffer, 'concat');
  const host = new ShellHost('molly', async () => localChannel);
  const numbers = Array.from({ length: 500_000 }, (_, n) => `${n}\n`).join('');
  fs.writeFileSync(tempPath('numbers'), numbers);
  const [long, short] = await Promise.all([host.read(['tail', '-n', '+1', tempPath('numbers')]), host.read(['uname'])]);
  expect(long.stdout === numbers).toBe(true);
  expect(short.stdout).toBe('Linux\n');
  const copied = concat.mock.results.reduce((sum, { value }) => sum + (value as Buffer).length, 0);
  concat.mockRestore();
  expect(copied / numbers.length).toBeLessThan(4);
  await host.close();
});

test('an oversized file is not read in full', async () => {
  const host = new ShellHost('molly', async () => localChannel);
  fs.writeFileSync(tempPath('endless'), '');
  fs.truncateSync(tempPath('endless'), 1024 ** 4);
  const [long, short] = await Promise.allSettled([host.readFile(tempPath('endless')), host.readFile('/proc/version')]);
  expect(long).toMatchObject({
    reason: {
      message: `cannot read ${tempPath('endless')} on molly: the file is larger than 8 MiB`,
      hint: expect.stringContaining(`run this on molly: rm ${tempPath('endless')}`),
    },
  });
  expect(short.status).toBe('fulfilled');
  await host.close();
});
