import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import { onTestFinished } from 'vitest';
import { scratch } from './cli/process.ts';

/**
 * Starts a registry on loopback that has only zx, from node_modules. The packed package depends on zx.
 * @returns the variables with which npm uses this registry, and runs no scripts
 */
export async function registryWithZx(): Promise<Record<string, string>> {
  const directory = scratch();
  const env = { npm_config_cache: join(directory, 'cache'), npm_config_ignore_scripts: 'true' };
  const { stdout: file } = await execa('npm', ['pack', '--silent', resolve('node_modules/zx')], {
    cwd: directory,
    env,
  });
  const zx = JSON.parse(readFileSync('node_modules/zx/package.json', 'utf8')) as { version: string };
  const server = createServer(({ url }, response) => {
    const versions = { [zx.version]: { ...zx, dist: { tarball: `${registry}/zx.tgz` } } };
    if (url === '/zx') response.end(JSON.stringify({ name: 'zx', 'dist-tags': { latest: zx.version }, versions }));
    else if (url === '/zx.tgz') response.end(readFileSync(join(directory, file)));
    else response.writeHead(404).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const registry = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { ...env, npm_config_registry: registry, npm_config_noproxy: '127.0.0.1', npm_config_audit: 'false' };
}
