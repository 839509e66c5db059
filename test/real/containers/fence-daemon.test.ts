import { once } from 'node:events';
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { hasDaemonResponded } from '../../../src/drivers/fencing/diagnose-request.ts';
import { seed, showSeedOnFailure } from '../../seed.ts';
import { startFakeDom0, guests, ensureFenceXvm } from './fence-daemon/network.ts';

beforeEach(showSeedOnFailure);

const [success, failure] = ['00', '01'];

describe.each(['bookworm', 'trixie'])('fence_xvm from Debian %s', (release) => {
  let root: string;
  beforeAll(async () => {
    root = await ensureFenceXvm(release);
  });

  test('receives a fence_virtd-compatible response to every operation', async () => {
    const dom0 = await startFakeDom0();
    const request = (args: string) => dom0.fenceXvm(root, 'molly', args);

    const { code = -1, message: output } = await request('-H frederick -ddd -o null');
    expect(hasDaemonResponded({ code, output })).toBe(true);
    expect(await request('-o monitor')).toEqual({ code: 0, message: '' });
    expect(await request('-H frederick -o status')).toEqual({ code: 0, message: 'Status: ON' });
    expect(dom0.changes()).toEqual([]);

    expect(await request('-H frederick -o off')).toEqual({ code: 0, message: '' });
    expect(await request('-H frederick -o status')).toEqual({ code: 2, message: 'Status: OFF' });
    expect((await request('-o list')).message).toMatch(/^molly +\S+ on\nfrederick +\S+ off$/);
    for (const operation of ['reboot', 'on', 'on', 'reboot'])
      expect(await request(`-H frederick -o ${operation}`)).toEqual({ code: 0, message: '' });

    expect(dom0.changes()).toEqual(['destroy 2', 'start frederick', 'destroy 9', 'start frederick']);
    expect(dom0.log()).toContain('Request off from 192.168.77.11 for frederick\n');
  });

  test("cannot fence an unmanaged domain, dom0 or another lab's guest", async () => {
    const dom0 = await startFakeDom0();

    for (const name of ['mail', 'Domain-0', '0', '2', 'rex', '00000000-0000-4000-8000-000000000004'])
      expect(await dom0.fenceXvm(root, 'molly', `-H ${name} -o off`)).toEqual({
        code: 3,
        message: 'Permission denied',
      });

    expect(dom0.changes()).toEqual([]);
  });

  test('receives no response with the wrong key', async () => {
    const dom0 = await startFakeDom0();

    const { message } = await dom0.fenceXvm(root, 'molly', '-H frederick -o off -t 2', 'other-key');

    expect(message).toContain('Timed out waiting for response');
    await dom0.expectInLog('Key mismatch; dropping packet');
    expect(dom0.changes()).toEqual([]);
  });
});

describe('the fence daemon', () => {
  test.for([
    ['the domain survives xl destroy', 'immortal', '', 'still exists'],
    ['xl fails', 'xl-fails', '', 'cannot init xl context'],
    ['the xl list output is truncated', 'xl-stops', '', 'dom0 is missing'],
    ['a row of xl list is malformed', 'domains/2', 'frederick x 7\n', 'cannot parse this row'],
    ['the name belongs to another domain', 'domains/2', `frederick ${'1'.repeat(36)}\n`, 'UUID mismatch'],
  ])('does not report a successful power-off if %s', async ([, file = '', text = '', reason = '']) => {
    const dom0 = await startFakeDom0();
    writeFileSync(dom0.at(file), text);

    const { stdout } = await dom0.clientIn('molly', 'send', 'key', await dom0.packet('molly', 'off', 'frederick'));

    expect(stdout).toBe(failure);
    await dom0.expectInLog(reason);
    if (file !== 'immortal') expect(dom0.changes()).toEqual([]);
  });

  test.for(['---sw-', '---sS-', '---s?-'])('powers off a guest in state %s', async (state) => {
    const dom0 = await startFakeDom0();
    writeFileSync(dom0.at('domains/2'), `${readFileSync(dom0.at('domains/2'), 'utf8').trim()} ${state}\n`);

    await dom0.clientIn('molly', 'send', 'key', await dom0.packet('molly', 'off', 'frederick'));

    expect(dom0.changes()).toEqual(['destroy 2']);
  });

  test('powers off a guest whose unit is about to create its domain', async () => {
    const dom0 = await startFakeDom0();
    renameSync(dom0.at('domains/2'), dom0.at('starting'));

    const { stdout } = await dom0.clientIn('molly', 'send', 'key', await dom0.packet('molly', 'off', 'frederick'));

    expect([stdout, dom0.changes()]).toEqual([success, ['destroy 8']]);
  });

  test("does not touch an unmanaged domain that has a guest's UUID", async () => {
    const dom0 = await startFakeDom0();
    writeFileSync(dom0.at('domains/5'), readFileSync(dom0.at('domains/2'), 'utf8').replace('frederick', 'copy'));

    const { stdout } = await dom0.clientIn('molly', 'send', 'key', await dom0.packet('molly', 'off', 'frederick'));

    expect([stdout, dom0.changes()]).toEqual([failure, ['destroy 2']]);
  });

  test('rejects a replayed request, even after a restart', async () => {
    const dom0 = await startFakeDom0();
    const packet = await dom0.packet('molly', 'reboot', 'frederick');
    expect((await dom0.clientIn('molly', 'send', 'key', packet)).stdout).toBe(success);

    await dom0.restartDaemon();
    void dom0.clientIn('molly', 'send', 'key', packet);

    await dom0.expectInLog('Replayed request');
    expect(dom0.changes()).toEqual(['destroy 2', 'start frederick']);
  });

  test('ignores a client that has a signed request but not the key', async () => {
    const dom0 = await startFakeDom0();

    const { stdout } = await dom0.clientIn(
      'molly',
      'send',
      'other-key',
      await dom0.packet('molly', 'off', 'frederick'),
    );

    expect(stdout).toBe('nothing');
    expect(dom0.changes()).toEqual([]);
  });

  test('does not receive requests from another bridge', async () => {
    const dom0 = await startFakeDom0();

    void dom0.clientIn('rex', 'send', 'key', await dom0.packet('molly', 'off', 'frederick'));

    // Only rex's daemon receives it.
    await dom0.expectInLog('From 192.168.78.11: 192.168.77.11 is not in this lab');
    await dom0.clientIn('molly', 'send', 'key', await dom0.packet('molly', 'status', 'frederick'));
    expect(dom0.log()).not.toContain('Request off');
  });

  test('is not blocked by a slow guest, and allows only one winner in a fence race', async () => {
    const dom0 = await startFakeDom0();
    const slow = dom0.clientIn('frederick', 'send', 'key', await dom0.packet('frederick', 'off', 'molly'), 'hold');
    await once(slow.stdout, 'data');

    const quick = await dom0.clientIn('molly', 'send', 'key', await dom0.packet('molly', 'off', 'frederick'));
    slow.stdin.end('go on\n');

    expect([quick.stdout, (await slow).stdout]).toEqual([success, `called\n${failure}`]);
    expect(dom0.changes()).toEqual(['destroy 2']);
  });

  test.for([
    ['off', 'frederick'],
    ['on', 'molly'],
  ])('rejects "%s %s" from a fenced guest, even if fencing it failed halfway', async ([operation = '', name = '']) => {
    const dom0 = await startFakeDom0();
    writeFileSync(dom0.at('stop-fails'), '');
    const slow = dom0.clientIn('molly', 'send', 'key', await dom0.packet('molly', operation, name), 'hold');
    await once(slow.stdout, 'data');

    await dom0.clientIn('frederick', 'send', 'key', await dom0.packet('frederick', 'off', 'molly'));
    slow.stdin.end('go on\n');

    expect([(await slow).stdout, dom0.changes()]).toEqual([`called\n${failure}`, ['destroy 1']]);
  });

  test('drops a request that expired while the daemon was suspended', async () => {
    const dom0 = await startFakeDom0();
    dom0.signalDaemon('SIGSTOP');
    void dom0.clientIn('molly', 'send', 'key', await dom0.packet('molly', 'off', 'frederick'));

    // The packet must really age. The daemon's limit is 5 s.
    await setTimeout(15_000);
    dom0.signalDaemon('SIGCONT');

    await dom0.expectInLog('Stale request');
    expect(dom0.changes()).toEqual([]);
  });

  test('refuses to sign a short challenge, which would allow a length extension attack', async () => {
    const dom0 = await startFakeDom0();

    const { stdout } = await dom0.clientIn('molly', 'short', 'other-key', await dom0.packet('molly', 'monitor', ''));

    expect(stdout).toBe('nothing');
  });

  test('does not answer its own challenge', async () => {
    const dom0 = await startFakeDom0();
    const packets = await Promise.all([dom0.packet('molly', 'off', 'frederick'), dom0.packet('molly', 'monitor', '')]);

    const { stdout } = await dom0.clientIn('molly', 'mirror', 'other-key', ...packets);

    expect(stdout).toBe('nothing');
    await dom0.expectInLog("the client reflected the daemon's own challenge");
  });

  test('connects back only to the sender', async () => {
    const dom0 = await startFakeDom0();

    void dom0.clientIn('molly', 'send', 'key', await dom0.packet('frederick', 'status', 'molly'));

    await dom0.expectInLog('From 192.168.77.11: Source address mismatch (the request claims 192.168.77.12)');
  });

  test('rejects a replayed query after a restart, since the response could reach a fencing client', async () => {
    const dom0 = await startFakeDom0();
    const packet = await dom0.packet('molly', 'monitor', '');
    await dom0.clientIn('molly', 'send', 'key', packet);

    await dom0.restartDaemon();
    void dom0.clientIn('molly', 'send', 'key', packet);

    await dom0.expectInLog('Replayed request');
  });

  test('fences a guest that holds connections open, closes them and rate-limits the log', async () => {
    const dom0 = await startFakeDom0();
    const flood = dom0.clientIn('molly', 'flood', 'key', guests.molly.address, 'silent', '1100');
    expect(await once(createInterface(flood.stdout), 'line')).toEqual(['4']);

    const { stdout } = await dom0.clientIn('frederick', 'send', 'key', await dom0.packet('frederick', 'off', 'molly'));

    expect([stdout, dom0.changes()]).toEqual([success, ['destroy 1']]);
    await dom0.expectInLog('Failed to call back 192.168.77.11: timed out');
    expect(dom0.log().split('\n').length).toBeLessThan(150);
  });

  test('runs only one xl at a time for queries', async () => {
    const dom0 = await startFakeDom0();
    writeFileSync(dom0.at('xl-hangs'), '');

    await once(dom0.clientIn('molly', 'flood', 'key', guests.molly.address, 'whole', '50').stdout, 'data');

    await expect.poll(dom0.changes, { timeout: 60_000 }).toEqual(['list hangs']);
    rmSync(dom0.at('xl-hangs'));
  });

  test('evicts the oldest requests to keep its file small', async () => {
    const dom0 = await startFakeDom0();
    const old = Array.from({ length: 100_000 }, (_, n) => `${n.toString(16).padStart(16, '0')}\n`);
    writeFileSync(dom0.at('br0'), old.join(''));
    await dom0.restartDaemon();

    await dom0.clientIn('molly', 'send', 'key', await dom0.packet('molly', 'on', 'frederick'));

    expect(readFileSync(dom0.at('br0'), 'utf8').match(/\n/g)).toHaveLength(50_000);
  });

  test('survives garbage input, changes no power state and logs only printable lines', async () => {
    const dom0 = await startFakeDom0();

    const { stdout } = await dom0.clientIn('molly', 'fuzz', 'key', guests.molly.address, String(seed), '2000');

    expect(stdout).toBe('no call');
    const status = await dom0.packet('molly', 'status', 'frederick');
    expect((await dom0.clientIn('molly', 'send', 'key', status)).stdout).toBe(success);
    expect(dom0.changes()).toEqual([]);
    for (const text of ['Invalid request size', 'Key mismatch', 'Unknown operation', 'Failed to call back'])
      expect(dom0.log()).toContain(text);
    expect(dom0.log()).not.toMatch(/Traceback|[^\n -~]/);
  });
});
