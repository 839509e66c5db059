import { hash } from 'node:crypto';
import { expect, test } from 'vitest';
import {
  createHostReadinessGate,
  mapHostsToProviderSteps,
  createStepReaders,
  type ReadContext,
} from '../../src/engine/readers.ts';
import { file } from '../../src/model/change.ts';
import { withAbortableHosts } from '../../src/util/abortable-hosts.ts';
import type { FileReader, Host, HostReader } from '../../src/model/host.ts';
import { createFakeStep, createFakeVerification } from './harness.ts';

const readingStep = createFakeStep('asker', [], async () => []);

/** Creates readers whose hosts respond to each read with a description of it. */
function createEchoReaders(overrides: Partial<ReadContext> = {}) {
  const requests: string[] = [];
  const echo = async (request: string) => {
    requests.push(request);
    return request as never;
  };
  const createFileReader = (location: string): FileReader => ({
    readFile: (path) => echo(`${location} readFile ${path}`),
    stat: (path) => echo(`${location} stat ${path}`),
    digest: (path) => echo(`${location} digest ${path}`),
    list: (path) => echo(`${location} list ${path}`),
  });
  const host = (name: string): HostReader => ({
    name,
    ...createFileReader(name),
    read: (argv) => echo(`${name} read ${argv.join()}`),
    disk: (image) => createFileReader(`${name} ${image}`),
  });
  const hosts = { host: (name: string) => host(name) as Host };
  return { requests, ...createStepReaders(readingStep, { hosts, gate: async () => {}, ...overrides }) };
}

test('a plan performs each read once and never confuses the results of different reads', async () => {
  const { on, requests } = createEchoReaders({ readCache: new Map() });
  const readAll = () =>
    Promise.all(
      [on('dom0'), on('molly')].flatMap((host) => [
        ...[host, host.disk('a.img'), host.disk('b.img')].flatMap((files) =>
          ['/a', '/b'].flatMap((path) => [
            files.readFile(path),
            files.stat(path),
            files.digest(path),
            files.list(path),
          ]),
        ),
        host.read(['ls', 'a', 'b']),
        host.read(['ls', 'ab']),
      ]),
    );

  const first = await readAll();
  const second = await readAll();

  expect(second).toEqual(first);
  expect(new Set(first).size).toBe(first.length);
  expect(requests.toSorted()).toEqual(first.toSorted());
  expect(first).toContain('molly b.img digest /a');
});

test('outside a plan, each read reaches the host', async () => {
  const { host, requests } = createEchoReaders();

  await host.stat('/a');
  await host.stat('/a');

  expect(requests).toEqual(['dom0 stat /a', 'dom0 stat /a']);
});

test('a file planned by an earlier step reads as its planned content, on that host only', async () => {
  const planned = file('/key', 0o600, 'secret');
  const { host, on } = createEchoReaders({ overlay: new Map([['dom0:/key', planned]]) });

  expect(await host.readFile('/key')).toEqual(planned.after);
  expect(await host.digest('/key')).toBe(hash('sha256', 'secret'));
  expect(await host.stat('/key')).toEqual({ kind: 'file', size: 6, allocated: 6, mode: 0o600, modified: Infinity });
  expect(await on('molly').readFile('/key')).toBe('molly readFile /key');
});

const createExitingHost = (code: number) =>
  ({ name: 'dom0', read: async (argv) => ({ argv, code, stdout: '', stderr: '' }) }) as Host;

test('a verification that cannot be aborted uses its hosts unwrapped', async () => {
  const host = withAbortableHosts(() => createExitingHost(0), undefined)('dom0');

  expect(host.name).toBe('dom0');
  expect(await host.read(['true'])).toMatchObject({ code: 0 });
});

test('each host maps to the step that starts it', () => {
  const startHost = createFakeStep('one', [], async () => [], { provides: 'dom0' });
  const startGuests = createFakeStep('both', [], async () => [], { provides: ['molly', 'rei'] });

  const providers = mapHostsToProviderSteps([startHost, readingStep, createFakeVerification(), startGuests]);

  expect(Object.fromEntries(providers)).toEqual({ dom0: startHost, molly: startGuests, rei: startGuests });
});

test('a host that is not started yet can be read only by the step that starts it', async () => {
  const boot = createFakeStep('boot', [], async () => [], { provides: 'molly' });
  const gate = createHostReadinessGate(mapHostsToProviderSteps([boot]), () => false);

  await expect(gate('molly', boot)).resolves.toBeUndefined();
  await expect(gate('dom0', readingStep)).resolves.toBeUndefined();
  await expect(gate('molly', readingStep)).rejects.toMatchObject({
    waitsFor: 'boot',
    message: 'molly will be available after step boot',
  });
});
