import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { planFileFetch } from '../../src/steps/images/fetch-file.ts';

test('a missing image URL fails with the server’s response, not with a later sha256 mismatch', async () => {
  const server = createServer((_, response) => response.writeHead(404).end('not here')).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const from = `http://127.0.0.1:${(server.address() as AddressInfo).port}/default.img`;
  const [download] = planFileFetch({ from, sha256: 'a'.repeat(64) }, '/dev/null', []);
  if (download?.is !== 'command') throw new Error('the first change is not a command');
  const [program, ...args] = download.argv;

  const result = await execa(program, args, { input: download.input, reject: false, env: { no_proxy: '*' } });

  expect(result).toMatchObject({ failed: true, stderr: expect.stringContaining('404') });
});

test('curl sends the credentials in a URL, although they are not among its arguments', async () => {
  const server = createServer(({ url, headers }, response) => response.end(`${headers.authorization} ${url}`));
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const from = `http://ada:Zebra9@127.0.0.1:${(server.address() as AddressInfo).port}/a"b\\c.img?sig=1`;
  const [download] = planFileFetch({ from, sha256: 'a'.repeat(64) }, '-', []);
  if (download?.is !== 'command') throw new Error('the first change is not a command');
  const [program, ...args] = download.argv;

  const { stdout } = await execa(program, args, { input: download.input, env: { no_proxy: '*' } });

  expect(stdout).toBe(`Basic ${btoa('ada:Zebra9')} /a"b\\c.img?sig=1`);
  expect(args.join(' ')).not.toMatch(/Zebra9|sig=/);
});
