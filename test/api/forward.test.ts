import { expect, test } from 'vitest';
import { forwardPort } from '../../src/api/forward.ts';
import { places } from '../../src/places/index.ts';

/* test/real/containers/dev-loop.test.ts forwards a port of a real lab. */

test.for([
  ['http', 'molly:80', 'invalid port "http": specify a number from 0 to 65535'],
  ['65536', 'molly:80', 'specify a number from 0 to 65535'],
  ['8080', 'molly', 'invalid destination "molly": specify ADDRESS:PORT or GUEST:PORT'],
  ['8080', 'molly:0', 'specify a number from 1 to 65535'],
  [
    '8080',
    'moly:80',
    'unknown destination "moly": specify an address in 192.168.77.0/24, or a guest (molly, frederick)',
  ],
  ['8080', '127.0.0.1:22', 'specify an address in 192.168.77.0/24'],
  ['8080', '192.168.77.255:80', 'specify an address in 192.168.77.0/24'],
] as const)('rejects lab forward %s %s', async ([port, target, message]) => {
  await expect(forwardPort({ places }, port, target)).rejects.toMatchObject({
    exitCode: 2,
    message: expect.stringContaining(message),
  });
});
