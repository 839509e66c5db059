import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { localChannel } from '../../src/hosts/channel.ts';
import { LocalHost } from '../../src/hosts/local-host.ts';
import { ShellHost } from '../../src/hosts/shell-host.ts';
import { getErrorMessage } from '../../src/model/errors.ts';
import { countRoundTrips } from './round-trips.ts';

let directory: string;
const tempPath = (name: string) => join(directory, name);

beforeEach(() => {
  directory = fs.mkdtempSync(join(tmpdir(), 'lab-files-'));
  for (const name of ['a', 'a.new', 'a b']) fs.writeFileSync(tempPath(name), name, { mode: 0o640 });
});
afterEach(() => {
  vi.unstubAllEnvs();
  fs.rmSync(directory, { recursive: true });
});

function openHost(Host = ShellHost) {
  const host = new Host('host', async () => localChannel);
  onTestFinished(() => host.close());
  return host;
}

/** Shadows a program with a script of the same name. */
function shadowProgram(program: string, script: string): void {
  fs.mkdirSync(tempPath('bin'), { recursive: true });
  fs.writeFileSync(tempPath(`bin/${program}`), `#!/bin/sh\n${script}\nexec /usr/bin/${program} "$@"\n`, {
    mode: 0o755,
  });
  vi.stubEnv('PATH', `${tempPath('bin')}:${process.env.PATH}`);
}

test('batched reads share one stat and one sha256sum, and reading a missing file spawns no process', async () => {
  for (const program of ['stat', 'sha256sum', 'head'])
    shadowProgram(program, `echo ${program} >> ${tempPath('started')}`);
  const host = openHost();
  const paths = ['a', 'none', 'a.new'].map(tempPath);
  const roundTrips = countRoundTrips();

  const [stats, digests, bytes] = await Promise.all([
    Promise.all(paths.map(host.stat)),
    Promise.all(paths.map(host.digest)),
    host.readFile(tempPath('none')),
  ]);

  expect(stats).toMatchObject([{ kind: 'file', size: 1, mode: 0o640 }, undefined, { size: 5 }]);
  expect(digests).toEqual([hash('sha256', 'a'), undefined, hash('sha256', 'a.new')]);
  expect(bytes).toBeUndefined();
  expect(fs.readFileSync(tempPath('started'), 'utf8')).toBe('stat\nsha256sum\n');
  expect(roundTrips(host.name)).toBe(1);
});

test('if the shared call is killed, each file is read separately', async () => {
  shadowProgram('sha256sum', '[ $# = 1 ] || { printf "%064d  %s" 0 "$1"; kill -KILL $$; }');
  const digests = await Promise.all(['a', 'a.new'].map(tempPath).map(openHost().digest));
  expect(digests).toEqual([hash('sha256', 'a'), hash('sha256', 'a.new')]);
});

test('Node and the shell return the same results and errors', async () => {
  fs.mkdirSync(tempPath('directory'));
  fs.symlinkSync('a', tempPath('link'));
  fs.symlinkSync('none', tempPath('dangling'));
  fs.symlinkSync('loop', tempPath('loop'));
  fs.writeFileSync(tempPath('long'), Buffer.alloc(8 * 1024 ** 2 + 1));
  execFileSync('mkfifo', [tempPath('pipe')]);
  const paths = ['a', 'a b', 'a/below', 'none', 'directory', 'link', 'dangling', 'loop', 'long'].map(tempPath);
  const collectResults = (host: ShellHost) => {
    const reads = [
      ...paths.map(host.readFile),
      ...[...paths, tempPath('pipe'), '/dev/null'].map(host.stat),
      ...[directory, tempPath('none')].map(host.list),
    ];
    return Promise.all(reads.map((read) => read.catch(getErrorMessage)));
  };
  // Node words ELOOP and EISDIR differently.
  const normalise = (result: unknown) =>
    typeof result === 'string' ? result.replace(/Too many .*|I.* a directory$/, '') : result;

  const [nodeResults, shellResults] = await Promise.all([openHost(LocalHost), openHost()].map(collectResults));

  expect(nodeResults?.map(normalise)).toEqual(shellResults?.map(normalise));
});
