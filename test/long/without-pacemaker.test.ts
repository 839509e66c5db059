import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { directory as parent, environment } from '../real/lab.ts';

/* Real etcd, Patroni and keepalived in containers. The clients need curl and psql on this machine. */

/** Gives the tests of a `describe` a copy of a lab, which is destroyed after them. */
function copyOf(source: string) {
  const cwd = join(parent, basename(source));
  async function lab(...args: readonly string[]) {
    const options = { cwd, env: environment, reject: false, stdin: 'ignore', all: true } as const;
    const ended = await execa(process.execPath, [resolve('dist/lab.js'), ...args], options);
    process.stdout.write(`$ lab ${args.join(' ')}\n${ended.all.slice(-1500)}\n`);
    return ended;
  }
  const edit = (file: string, from: string | RegExp, to: string) =>
    writeFileSync(join(cwd, file), readFileSync(join(cwd, file), 'utf8').replace(from, to));
  beforeAll(() => cpSync(source, cwd, { recursive: true }));
  afterAll(() => lab('destroy', '--yes'));
  return { lab, edit };
}

const ended = (exitCode: number, says: RegExp) => ({ exitCode, all: expect.stringMatching(says) as unknown });

describe('examples/etcd', () => {
  const { lab, edit } = copyOf('examples/etcd');

  test('passes lab check and lab fault random', async () => {
    expect(await lab('check')).toMatchObject(ended(0, /^6 situations: 6 ok/m));
    expect(await lab('fault', 'random', '--seed', '3')).toMatchObject(ended(0, /^ok +[67] faults/m));
  });

  test('fails with two members, because one alone elects no leader', async () => {
    await lab('destroy', '--yes');
    edit('lab.yaml', ', e3: {}', '');
    edit('etcd.conf', ',e3=http://e3:2380', '');

    expect(await lab('check', '--only', 'power')).toMatchObject(ended(1, /FAILED[^]*no\s+guest\s+leads\s+etcd/));
  });
});

describe('examples/patroni', () => {
  const { lab, edit } = copyOf('examples/patroni');

  test('passes with synchronous replication', async () => {
    expect(await lab('check')).toMatchObject(ended(0, /^6 situations: 6 ok/m));
  });

  test('loses writes with asynchronous replication', async () => {
    edit('patroni.yml', 'synchronous_mode: true', 'synchronous_mode: false');

    expect(await lab('check', '--only', 'split')).toMatchObject(ended(1, /\d+\s+acknowledged\s+writes\s+lost/));
  });
});

describe('keepalived', () => {
  const { lab, edit } = copyOf('test/long/keepalived');
  const twoLeaders = /k1\s+and\s+k2\s+lead\s+keepalived\s+at\s+the\s+same\s+time/;

  test('survives a stop and a power cut, and has two leaders in a split', async () => {
    expect(await lab('check', '--only', 'stop-cluster,power')).toMatchObject(ended(0, /^2 situations: 2 ok/m));
    expect(await lab('check', '--only', 'split')).toMatchObject(ended(1, twoLeaders));
  });

  test.for([
    ['hangs', 'uname -n; sleep 600', /the health program on k1 did not end within 10 s/],
    ['prints rubbish', 'echo healthy', /the health program on k1 printed "healthy"/],
    ['lets each guest lead', 'uname -n', twoLeaders],
  ] as const)('lab wait fails if the health program %s', async ([, program, says]) => {
    await lab('ssh', '--all', '--', `echo '${program}' > /usr/local/sbin/lab-health`);

    expect(await lab('wait', 'keepalived', '--promoted', '--within', '20s')).toMatchObject(ended(1, says));
  });

  test('is refused before any fault if lab.yaml names no service', async () => {
    edit('lab.yaml', /, health: .*\]/, '');
    const refused = ended(2, /cluster\.health and\s+cluster\.units/);

    expect(await lab('fault', 'random')).toMatchObject(refused);
    expect(await lab('check')).toMatchObject(refused);
  });
});
