import { hash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { localChannel } from '../../src/hosts/channel.ts';
import { ShellHost } from '../../src/hosts/shell-host.ts';
import { fetchOciImageCommand, readOciImageDigest } from '../../src/places/sandbox/oci/index.ts';
import { runLab } from '../cli/in-process.ts';
import { createTempDirectory } from '../cli/process.ts';

/* Runs the real skopeo against a registry on loopback that has one image without layers. */

const architecture = process.arch === 'arm64' ? 'arm64' : 'amd64';
const processor = process.arch === 'arm64' ? 'aarch64' : 'x86_64';
const config = JSON.stringify({ architecture, os: 'linux', rootfs: { type: 'layers', diff_ids: [] } });
const mediaType = 'application/vnd.oci.image.manifest.v1+json';
const computeDigest = (text: string) => `sha256:${hash('sha256', text)}`;
const manifest = JSON.stringify({
  schemaVersion: 2,
  mediaType,
  config: { mediaType: 'application/vnd.oci.image.config.v1+json', size: config.length, digest: computeDigest(config) },
  layers: [],
});

/** @param failures - the HTTP status of each of the next requests for a manifest */
async function startRegistry(...failures: number[]) {
  const server = createServer(({ url = '' }, response) => {
    if (!url.includes('/manifests/')) response.end(config);
    else if (failures.length > 0) response.writeHead(failures.shift() ?? 0).end();
    else response.writeHead(200, { 'Content-Type': mediaType }).end(manifest);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const local = new ShellHost('local', async () => localChannel);
  onTestFinished(async () => {
    server.close();
    await local.close();
  });
  const image = `docker://127.0.0.1:${(server.address() as AddressInfo).port}/node`;
  const readDigest = (suffix: string) => readOciImageDigest(local, { by: 'oci', from: image + suffix }, processor);
  return { image, local, failures, readDigest };
}

test('a reference may have both a tag and a digest', async () => {
  const { readDigest } = await startRegistry();

  expect(await readDigest(`:1.0-a@${computeDigest(manifest)}`)).toBe(await readDigest(`@${computeDigest(manifest)}`));
});

test('a brief outage interrupts neither the inspection nor the download', async () => {
  const { image, local, failures, readDigest } = await startRegistry(503);
  const source = { by: 'oci', from: `${image}:1`, digest: await readDigest(':1') } as const;
  const work = createTempDirectory();
  const download = fetchOciImageCommand({ source, files: [], disabledUnits: [] }, processor, work);
  if (download.is !== 'command') throw new Error('the download is not a command');
  failures.push(502);

  expect(await local.run(download.argv)).toMatchObject({ code: 0 });

  expect(failures).toEqual([]);
  expect(existsSync(join(work, 'layout/index.json'))).toBe(true);
});

test.each([
  { failures: [503, 503, 503, 503], code: 1, message: 'is unavailable' },
  { failures: [404], code: 2, message: 'cannot use the OCI image' },
])('lab up exits with $code if the registry answers $failures', async ({ failures, code, message }) => {
  const { image } = await startRegistry(...failures);
  const cwd = createTempDirectory();
  writeFileSync(join(cwd, 'lab.yaml'), `name: registry-test\nhypervisor: container\nimage: {oci: "${image}:1"}\n`);

  const result = await runLab(['up', '--dry-run'], { cwd });

  expect(result.stderr.replaceAll(/\s+/g, ' ')).toContain(message);
  expect(result.code).toBe(code);
});
