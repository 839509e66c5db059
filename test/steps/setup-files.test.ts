import { describe, expect, test } from 'vitest';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { describeChange, isNotice } from '../../src/model/change.ts';
import { createLocalGuestFixture } from './local-guest.ts';

describe('the destination in setup.files', () => {
  test.each([
    ['app/x.conf', '/etc/systemd/system/app@.service', '/etc/systemd/system/app@.service'],
    ['app/x.conf', '/etc/postgresql@.service.d/x.conf', '/etc/postgresql@.service.d/x.conf'],
    ['app/x.conf', '/etc/ifcfg-eth0:1', '/etc/ifcfg-eth0:1'],
    ['app/x.conf', '/etc/app.d/', '/etc/app.d/x.conf'],
    ['app', '/etc/app.d/', '/etc/app.d/x.conf'],
  ])('%s is copied once to %s, by which a command can refer to it', async (from, to, expected) => {
    const { write, read, up } = createLocalGuestFixture(
      `setup: {files: [{from: ${from}, to: "${to}"}], run: [{command: "true", files: ["${to}"]}]}`,
    );
    write('here/app/x.conf', 'content');

    await up();

    expect(read(`guest${expected}`)).toBe('content');
    expect(await up()).toEqual([]);
  });

  test.each(['/', '/run/', '/etc//x', '/etc/../', 'etc/', '/etc/a b'])('%s is rejected', (to) => {
    expect(() => parseLab(`setup: {files: [{from: x, to: "${to}"}]}`, 'lab.yaml')).toThrow('expected an absolute path');
  });

  test.each(['/guests/a@b.img', '/guests/a:b.img', '/guests/'])('%s remains invalid as an image path', (path) => {
    expect(() => parseLab(`image: {path: "${path}"}`, 'lab.yaml')).toThrow('expected an absolute path');
  });
});

describe('a script in Windows format', () => {
  test.each([
    ['{from: app/i.sh, to: /app/i.sh}', '#!/bin/sh\r\necho hi\r\n', 'has Windows line endings (CRLF)'],
    ['{from: app, to: /app}', '#!/bin/sh\r\necho hi\r\n', 'has Windows line endings (CRLF)'],
    ['{from: app, to: /app}', 'true\r\n', 'has Windows line endings (CRLF)'],
    ['{from: app, to: /app}', '\uFEFF#!/bin/sh\nfalse\n', 'starts with a byte order mark'],
  ])('is named in the plan and when a command fails: %s with %j', async (entry, script, problem) => {
    const { write, plan, up, setYaml, path } = createLocalGuestFixture('');
    setYaml(`setup: {files: [${entry}], run: [${path('guest/app/i.sh')}]}`);
    write('here/app/i.sh', script, 0o755);
    const expected: unknown = expect.stringContaining(`app/i.sh ${problem}; to `);

    expect((await plan()).filter(isNotice).map(describeChange)).toEqual([expected]);
    await expect(up()).rejects.toMatchObject({ hint: expected });
  });

  test('is not reported for a file that is not a script', async () => {
    const { write, up } = createLocalGuestFixture('setup: {files: [{from: 503.http, to: /etc/503.http}]}');
    write('here/503.http', 'HTTP/1.0 503 Service Unavailable\r\n');

    expect((await up()).filter(isNotice)).toEqual([]);
  });
});
