import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { assertSharedDiskWorks, writeSharedDiskTokens } from '../../../src/experiment/fence-tests/shared-disk.ts';
import { FenceTestObserver } from '../../../src/experiment/fence-tests/fence-test-observer.ts';
import type { Guest } from '../../../src/config/lab.ts';
import type { NodesOnlyLab } from '../../../src/config/nodes.ts';
import { UnreachableError } from '../../../src/model/errors.ts';
import type { Host } from '../../../src/model/host.ts';

describe('the shared disk checker', () => {
  /** Fakes two guests sharing a disk. Writes reach the disk only after sync(1). */
  async function setUpSharedDisk(survivor: Partial<Host> = {}) {
    const [cache, disk] = [new Map<string, Uint8Array>(), new Map<string, Uint8Array>()];
    const guest = (name: string): Partial<Host> => ({
      name,
      readFile: (path) => Promise.resolve(disk.get(path)),
      writeFile: (path, bytes: Uint8Array) => Promise.resolve(void cache.set(path, bytes)),
      run(argv) {
        if (argv[0] === 'sync') cache.forEach((bytes, path) => disk.set(path, bytes));
        if (argv.slice(0, 2).join(' ') === 'rm -f') for (const path of argv) cache.delete(path);
        return Promise.resolve({ argv, ending: 'exited', code: 0, stdout: '', stderr: '' });
      },
    });
    let hasFault = false;
    const [molly, frederick] = [{ name: 'molly' } as Guest, { name: 'frederick' } as Guest];
    const lab = { sharedDirectory: '/shared', guests: [molly, frederick] } as unknown as NodesOnlyLab;
    const observer = new FenceTestObserver(
      lab,
      molly,
      (name) => ({ ...guest(name), ...(hasFault && survivor) }) as Host,
    );
    await writeSharedDiskTokens(observer);
    hasFault = true;
    const survivorWrote = () => 'wroteOnMs' in observer.measured;
    return { cache, disk, survivorWrote, runChecker: () => assertSharedDiskWorks(observer) };
  }

  test('passes if the survivor reads what every guest synced, and leaves no files behind', async () => {
    const { cache, survivorWrote, runChecker } = await setUpSharedDisk();
    await runChecker();
    expect(survivorWrote()).toBe(true);
    expect([...cache.keys()]).toEqual([]);
  });

  test.each([undefined, Buffer.from('of an earlier trial')])('fails if the victim’s file is %s', async (bytes) => {
    const { disk, survivorWrote, runChecker } = await setUpSharedDisk();
    if (bytes) disk.set('/shared/.real-frederick', bytes);
    else disk.delete('/shared/.real-frederick');
    await expect(runChecker()).rejects.toThrow(
      '/shared/.real-frederick was lost even though frederick had written and synced it',
    );
    expect(survivorWrote()).toBe(false);
  });

  test('fails if the survivor cannot read', async () => {
    const { runChecker } = await setUpSharedDisk({
      readFile: () => Promise.reject(new UnreachableError('molly', 'it hangs')),
    });
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    await Promise.all([
      expect(runChecker()).rejects.toThrow('molly could not read /shared/.real-molly'),
      vi.runAllTimersAsync(),
    ]);
  });

  test('fails if the survivor cannot write', async () => {
    const { survivorWrote, runChecker } = await setUpSharedDisk({
      writeFile: (path) => Promise.reject(new Error(`${path} is read-only`)),
    });
    await expect(runChecker()).rejects.toThrow('/shared/.real-after is read-only');
    expect(survivorWrote()).toBe(false);
  });
});
